import { isActiveMember } from "../../mesh/duplicates/duplicate-key.ts";
import type { DuplicateGuard } from "./duplicate-guard.ts";
import type { Duplicate } from "./duplicate-search.ts";

export const resetCommand = "`microceph cluster reset --keep-disks`";

/** Explains why this machine does not run as the member; null if it does. */
export function startupObstacle(guard: DuplicateGuard): string | null {
  const { blockedBy, stage } = guard;
  if (stage === "running") return null;
  if (blockedBy !== null) {
    const { address } = guard.duplicates.find(isActiveMember) ?? blockedBy;
    return `this machine is a duplicate of the member ${blockedBy.name} at ${address}, so it starts no Ceph daemon. To make this machine a new node, run ${resetCommand} here. To let this machine replace the other machine, power the other machine off for good and run \`microceph cluster unblock\` here`;
  }
  if (guard.hasNetwork)
    return "this node is checking that no other machine has its identity before it starts Ceph";
  return "this node is waiting for a network address, to check that no other machine has its identity before it starts Ceph. To skip the check, run `microceph cluster unblock`";
}

/** Another machine that runs as the same member as this one, if there is one. */
export function runningDuplicate(guard: DuplicateGuard): Duplicate | undefined {
  if (guard.stage !== "running" || !isActiveMember(guard.own)) return undefined;
  return guard.duplicates.find((other) => isActiveMember(other) && other.stage === "running");
}

/** Whether another machine is this member too, so that the cluster does not depend on this machine. */
export function isDuplicate(guard: DuplicateGuard): boolean {
  return guard.stage === "blocked" || runningDuplicate(guard)?.answers === true;
}

export function runningDuplicateText(guard: DuplicateGuard, other: Duplicate): string {
  const { lastStart } = guard.own;
  const later = lastStart > other.lastStart ? "this machine" : `the machine at ${other.address}`;
  const hint = lastStart === other.lastStart ? "" : ` (${later} booted later)`;
  return `this machine and the machine at ${other.address} are both running as the same member, which endangers that member's data. Power off the clone now${hint}, or run ${resetCommand} on the clone`;
}
