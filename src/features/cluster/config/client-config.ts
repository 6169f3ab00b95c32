import { isDeepStrictEqual } from "node:util";
import type { Shape } from "#api/contract/shape.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { isAlive, namedMembers, namesByHandle } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers, WritesDocument } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { waitUntil } from "#process/wait-until.ts";
import { allHosts, clientOptionPrefix, clientOptions, clientOptionsOf } from "./client-options.ts";
import type { ClientConfigRow, clientConfigRequest } from "./contract.ts";

const propagationTimeoutMs = 5_000;

/** The options in the document for the Ceph clients on the members. */
function listClientConfig(cluster: KnowsMembers): ClientConfigRow[] {
  const names = namesByHandle(cluster);
  return clientOptions(cluster.document.view().settings)
    .flatMap(({ host, key, value }) => {
      const shown = host === allHosts ? "*" : names.get(host);
      return shown === undefined ? [] : [{ key, value, host: shown }];
    })
    .sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : a.host < b.host ? -1 : 1));
}

/** Lists the options only after this member's ceph.conf has them, so that the reply confirms a change. */
export async function appliedClientConfig(
  cluster: KnowsMembers & Pick<MemberContext, "deps" | "handle">,
): Promise<ClientConfigRow[]> {
  const { cephNode } = cluster.deps;
  const rows = listClientConfig(cluster);
  const options = clientOptionsOf(cluster.document.view().settings, cluster.handle);
  try {
    await cephNode.applyClientOptions(options);
  } catch (error) {
    cluster.deps.log.warn({ error: messageOf(error) }, "could not write the client options to ceph.conf");
  }
  return rows;
}

/**
 * Sets an option, or removes it if the value is null, and waits briefly until the online members have applied it. The
 * other members apply it later. Throws NOT_FOUND, AMBIGUOUS_NODE.
 */
export async function setClientConfig(
  cluster: KnowsMembers & WritesDocument & CallsMembers,
  key: string,
  value: string | null,
  host: Shape<typeof clientConfigRequest>["host"],
): Promise<ClientConfigRow[]> {
  const members = namedMembers(cluster);
  const place = host === "*" ? allHosts : resolveNode(host, members).handle;
  cluster.document.setSetting(`${clientOptionPrefix}${place}.${key}`, value);
  const rows = listClientConfig(cluster);
  const wait = { deadlineMs: propagationTimeoutMs, signal: AbortSignal.timeout(propagationTimeoutMs) };
  await Promise.allSettled(
    members
      .filter(({ id }) => isAlive(cluster, id))
      .map(({ id, name }) => {
        const hasApplied = async (): Promise<true | undefined> =>
          isDeepStrictEqual(await readFrom(cluster, id, "clientConfig", wait), rows) || undefined;
        return waitUntil(`${name} to apply the client options`, hasApplied, wait);
      }),
  );
  return rows;
}
