import { type HostState, hostState } from "#features/lifecycle/host-updates/contract.ts";
import type { PeerId } from "#ids/ids.ts";
import type { CallsMembers } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";

/** Throws PEER_UNREACHABLE or DEADLINE_EXCEEDED. */
export async function readHostState(
  cluster: CallsMembers,
  peer: PeerId,
  signal: AbortSignal,
): Promise<HostState> {
  return hostState.parse(await readFrom(cluster, peer, "hostState", { deadlineMs: 5_000, signal }));
}
