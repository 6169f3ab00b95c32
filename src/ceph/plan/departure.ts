import { declaredDeadReason } from "#health/stored-sentences.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import type { QuorumMember } from "./quorum.ts";

export interface DepartureFacts {
  readonly members: readonly QuorumMember[];
  /** The handles of etcd's members, including learners. */
  readonly etcd: readonly string[];
  /** The monitors in the monitor map; null while they are unknown. Empty if Ceph does not exist yet. */
  readonly monitors: readonly string[] | null;
  /** OSDs below each host bucket. */
  readonly osds: ReadonlyMap<string, readonly number[]>;
  /** The members that have yet to clean up a purged OSD. After its removal, a node no longer does that. */
  readonly cleaning?: readonly PeerId[];
}

export interface DeparturePlan {
  /** The leaving members that have no roles or OSDs left, and can be removed now. */
  readonly ready: readonly { readonly peer: PeerId; readonly handle: Handle; readonly reason: string }[];
  /** What each of the other leaving members waits for. */
  readonly reasons: ReadonlyMap<PeerId, string>;
}

/**
 * Finds the leaving members that no longer have a voter role, a monitor or an OSD. The last member never leaves. A
 * member that was declared dead is not removed while it is online.
 */
export function planDepartures(facts: DepartureFacts): DeparturePlan {
  const ready: DeparturePlan["ready"][number][] = [];
  const reasons = new Map<PeerId, string>();
  const stays = facts.members.some(({ leaving, alive }) => leaving === null && alive);
  for (const { peer, handle, leaving, alive } of facts.members) {
    if (leaving === null) continue;
    const osds = facts.osds.get(handle) ?? [];
    const why =
      leaving === "dead" && alive
        ? "is online, so it cannot be removed with --dead"
        : !stays
          ? "cannot be removed because none of the remaining members is online"
          : facts.etcd.includes(handle)
            ? "is still a voter"
            : facts.monitors === null
              ? "might still have a monitor; this cannot be checked because Ceph's monitors do not answer"
              : facts.monitors.includes(handle)
                ? "still has a monitor"
                : osds.length > 0
                  ? `still has ${osds.map((osd) => `osd.${osd}`).join(", ")}`
                  : facts.cleaning?.includes(peer)
                    ? "is still releasing its disks"
                    : null;
    if (why === null)
      ready.push({
        peer,
        handle,
        reason: leaving === "dead" ? declaredDeadReason : "its removal was requested",
      });
    else reasons.set(peer, `${handle} ${why}`);
  }
  return { ready, reasons };
}
