import { isUnanswered } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands, QuorumStatus } from "#ceph/command/commands.ts";

/** The monitors' quorum status; null if they do not answer, or if this node knows no monitors. */
export async function quorumOrNull(
  ceph: CephCommands | null,
  call: CallOptions,
): Promise<QuorumStatus | null> {
  try {
    return (await ceph?.quorumStatus(call)) ?? null;
  } catch (error) {
    if (isUnanswered(error)) return null;
    throw error;
  }
}
