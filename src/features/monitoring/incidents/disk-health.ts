import type { DiskHealth } from "./contract.ts";
import type { DiskFacts } from "./facts.ts";

/** `isCephAnswering` is false if the OSD map is only the last known one. `present` has the IDs of the members that answer. */
export function diskHealthOf(
  { osd, node, member, path, process, reason, map, leaving, devices }: DiskFacts,
  present: ReadonlySet<string>,
  isCephAnswering: boolean,
): DiskHealth {
  // What an absent member has reported may be out of date, so only Ceph can say whether its OSD is up.
  const isStopped = member !== null && present.has(member) && process !== null && process !== "running";
  const upInMap = isCephAnswering ? (map?.up ?? null) : null;
  return {
    osd,
    node,
    path,
    up: isStopped ? false : upInMap,
    leaving,
    reason,
    devices: devices.map(({ role, name, model, serial, bytes, signs = [], hasSmart }) => ({
      role,
      name,
      model,
      serial,
      bytes,
      signs,
      ...(hasSmart !== undefined && { has_smart: hasSmart }),
    })),
  };
}
