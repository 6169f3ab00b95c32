import type { Handle } from "../../ids/ids.ts";
import type { MonMap } from "../command/commands.ts";
import type { QuorumMember, QuorumStep } from "./quorum.ts";

/**
 * Finds a monitor that was removed from the map without a decision, and is not needed again. The returned step
 * makes its host clean up.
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
