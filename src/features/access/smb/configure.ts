import { hash } from "node:crypto";
import type { PlacementRequest } from "#api/contract/services.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { mayRun, say } from "#health/text.ts";
import { askMembers } from "#node/member/ask-members.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import { formatOf, requireFormat } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type {
  CallsMembers,
  KnowsMembers,
  KnowsServices,
  UsesLocalStore,
  WritesDocument,
} from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { hostsOf, specOf } from "#node/services/placed-report.ts";
import { putSpec } from "#node/services/placed-services.ts";
import { assertInstalled, missingOn } from "#node/services/service-packages.ts";
import type { ServiceWait } from "#node/services/service-wait.ts";
import { formatFor } from "#version/formats.ts";
import { type EnableSmbRequest, smbEndpoints } from "./contract.ts";
import { smbKind } from "./kind.ts";
import { sambaUpdateAdvice } from "./overwrite-fault.ts";
import { defaultSmbPort } from "./spec.ts";

const requestTimeoutMs = 5_000;

/** Throws MISSING_PROGRAM if a member that may get the gateway lacks Samba. */
export async function checkSmbGateway(
  cluster: KnowsMembers & KnowsServices & CallsMembers,
  { target }: EnableSmbRequest,
  signal: AbortSignal,
): Promise<void> {
  const { candidates, isAny } = possibleHosts(cluster, target);
  await assertInstalled(smbKind, {
    members: candidates,
    ask: ({ id }) => missingOn(cluster, id, signal),
    count: isAny ? 1 : candidates.length,
  });
}

/** The members that are online and may get the gateway. `isAny` is true unless a target or the virtual IP limits them. */
function possibleHosts(
  cluster: KnowsMembers & KnowsServices,
  target: string | undefined,
): { readonly candidates: NamedMember[]; readonly isAny: boolean } {
  const members = namedMembers(cluster);
  const required =
    target === undefined
      ? cluster.deps.cephNode.kinds.services.flatMap((kind) => (kind.virtualIp ? hostsOf(cluster, kind) : []))
      : [resolveNode(target, members).id];
  const isAny = required.length === 0;
  return { candidates: members.filter(({ id, alive }) => alive && (isAny || required.includes(id))), isAny };
}

/** Throws MISSING_PROGRAM if the gateway's host, or else a member that may become it, would serve a new share read-only. */
export async function refuseReadOnlyGateway(
  cluster: KnowsMembers & KnowsServices & CallsMembers,
  signal: AbortSignal,
): Promise<void> {
  const { candidates } = possibleHosts(cluster, hostsOf(cluster, smbKind)[0]);
  const ask = async ({ id }: NamedMember): Promise<boolean> => {
    const reply = await readFrom(cluster, id, "smbReadOnly", { deadlineMs: requestTimeoutMs, signal });
    return smbEndpoints.smbReadOnly.reply.parse(reply).read_only;
  };
  // A member that does not answer is no obstacle, because its gateway would make itself read-only.
  const { answered } = await askMembers(candidates, ask, signal);
  const nodes = answered.flatMap(({ member, answer }) => (answer ? member.name : [])).sort();
  if (nodes.length === 0) return;
  const restart = specOf(cluster, smbKind) === null ? "" : say`, ${mayRun("restartSmb")} there`;
  throw new MicrocephError(
    "MISSING_PROGRAM",
    `the Samba on ${nodes.join(", ")} gets no new share, because it could empty a file that a client overwrites`,
    { hint: say`on ${nodes.join(", ")}, ${sambaUpdateAdvice}${restart}, and try again.`, data: { nodes } },
  );
}

/** The gateway follows the virtual IP. Throws MISSING_PROGRAM if a member that may get that address lacks Samba. */
export async function checkSambaOnHolders(
  cluster: KnowsMembers & CallsMembers,
  { targets, count }: Pick<PlacementRequest, "targets" | "count">,
  signal: AbortSignal,
): Promise<void> {
  if (specOf(cluster, smbKind)?.targets.length !== 0) return;
  const members = namedMembers(cluster);
  const named = targets.map((target) => resolveNode(target, members).id);
  const mayBeAnyMember = named.length === 0 || (count ?? 0) > named.length;
  await assertInstalled(smbKind, {
    members: members.filter(({ id, alive }) => alive && (mayBeAnyMember || named.includes(id))),
    ask: ({ id }) => missingOn(cluster, id, signal),
  });
}

/** Writes the desired state of the gateway. Throws MEMBERS_NOT_UPGRADED, NOT_FOUND, AMBIGUOUS_NODE. */
export function configureSmbGateway(
  cluster: KnowsMembers & WritesDocument & UsesLocalStore & Pick<MemberContext, "options">,
  { target, port, encrypt }: EnableSmbRequest,
): ServiceWait {
  if (encrypt === false) requireFormat(formatOf(cluster), formatFor.unencryptedSmb, "--encrypt false");
  const before = specOf(cluster, smbKind);
  const isUnencrypted = encrypt === undefined ? before?.isUnencrypted : !encrypt;
  const keptTargets = encrypt === undefined ? [] : (before?.targets ?? []);
  const digest = hash("sha256", cluster.options.cluster.id);
  return putSpec(cluster, smbKind, {
    serverName: before?.serverName ?? `CEPH-${digest.slice(0, 10).toUpperCase()}`,
    port: port ?? before?.port ?? defaultSmbPort,
    ...(isUnencrypted && { isUnencrypted }),
    targets: target === undefined ? keptTargets : [resolveNode(target, namedMembers(cluster)).id],
    count: 1,
  });
}
