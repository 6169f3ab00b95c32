import { say, type Text } from "#health/text.ts";
import type { IncidentFacts } from "./facts.ts";

/**
 * The advice while a repair would have no effect; null if the owner can start one. Ceph accepts the request for a
 * placement group that is not clean, and then discards it.
 */
export function pendingRepair({ groupStates }: Pick<IncidentFacts, "groupStates">): Text | null {
  const damaged = groupStates.filter((state) => /\binconsistent\b/.test(state));
  const waiting = damaged.filter((state) => !/\bscrubbing\b/.test(state));
  if (damaged.length === 0 || waiting.some((state) => /\bclean\b/.test(state))) return null;
  return waiting.length === 0
    ? say`No action is needed while {Ceph|the cluster} checks or repairs the damaged copies.`
    : say`{Ceph|The cluster} can repair damaged copies only when no copy is missing or being moved. Keep all {hosts|nodes} and disks running until then. This incident then shows how to start the repair.`;
}
