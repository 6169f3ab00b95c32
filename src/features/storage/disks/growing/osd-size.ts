import { osdState } from "#ceph/daemons/osd/osd.ts";
import { readStoreSize } from "#ceph/daemons/osd/osd-expansion.ts";
import { osdId } from "#ids/ids.ts";
import { type NamedMember, namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { diskEndpoints, type OsdSize } from "../contract.ts";

const requestTimeoutMs = 10_000;

export async function localOsdSize(cluster: MemberContext, osd: number): Promise<OsdSize> {
  const { deps } = cluster.deps.cephNode;
  const size = await readStoreSize(deps.paths.dataDir("osd", osd));
  return { size, stuck: size !== null && (await osdState(deps, osdId(osd))) === "preboot" };
}

/**
 * Asks an OSD's host, because the published facts can be a minute old. Null if no member has the OSD. Throws
 * PEER_UNREACHABLE, DEADLINE_EXCEEDED.
 */
export async function requestOsdSize(
  cluster: MemberContext,
  osd: number,
  signal: AbortSignal,
): Promise<(OsdSize & { readonly host: NamedMember }) | null> {
  const host = namedMembers(cluster).find(({ id }) => osdsOf(cluster, id).some((one) => one.osd === osd));
  if (host === undefined) return null;
  const reply = await askMember(cluster, host.id, requestFor("osdSize", { osdid: osd }), {
    deadlineMs: requestTimeoutMs,
    signal,
  });
  return { ...diskEndpoints.osdSize.reply.parse(reply), host };
}
