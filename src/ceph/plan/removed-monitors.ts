import type { Handle } from "../../ids/ids.ts";
import type { MonMap } from "../command/commands.ts";
import type { QuorumMember, QuorumStep } from "./quorum.ts";

/**
 * Finds a monitor that the journal lists but that someone has removed from the monitor map with Ceph's own commands.
 * The returned step records the removal in the journal, so that the monitor's host stops the monitor and deletes its
 * store. The caller uses this step only if no other change is due.
 */
export function removedByHand(
  decided: ReadonlySet<Handle>,
  map: MonMap,
  members: readonly QuorumMember[],
): QuorumStep | null {
  const gone = members.find(
    ({ handle }) => decided.has(handle) && map.monitors.every(({ name }) => name !== handle),
  );
  if (gone === undefined) return null;
  const { peer, handle } = gone;
  return {
    kind: "monitor-out",
    peer,
    handle,
    reason: `the monitor ${handle} was removed with Ceph's own commands`,
  };
}
