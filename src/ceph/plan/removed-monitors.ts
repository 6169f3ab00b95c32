import type { Handle } from "#ids/ids.ts";
import type { MonMap } from "../command/commands.ts";
import { monitorOn } from "./named-monitors.ts";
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

/**
 * Finds a stopped monitor that has the name of a removed member and the address of a current one. If a reinstalled host
 * boots from its old system disk, the old monitor renames the host's entry in the monitor map to its own name. That
 * entry would count as a monitor forever, and keep the host from getting a new monitor.
 */
export function leftByRemovedMember(
  removed: ReadonlySet<string>,
  { monMap, quorum }: { readonly monMap: MonMap; readonly quorum: readonly string[] },
  members: readonly QuorumMember[],
): QuorumStep | null {
  const stopped = monMap.monitors.filter(({ name }) => removed.has(name) && !quorum.includes(name));
  for (const { peer, handle, address } of members) {
    const left = monitorOn({ handle, addresses: address ? [address] : [] }, stopped);
    if (left === undefined) continue;
    const reason = `the monitor ${left.name} belongs to a removed member, and has the address of ${handle}`;
    return { kind: "monitor-out", peer, handle: left.name as Handle, reason };
  }
  return null;
}
