import type { Condition } from "../../../api/contract/health.ts";
import type { MeshStatus, MonitorCounts } from "../../../api/contract/mesh-status.ts";
import { shellWord } from "../../../ids/shell-word.ts";
import { info, warning } from "../../monitoring/status/condition.ts";

/** Milliseconds in which a monitor that is started is in quorum. */
export const monitorStartMs = 60_000;

/** Monitors that are wanted and not there, and members that are away on purpose. */
export function quorumConditions(
  mesh: MeshStatus,
  monitorsShortMs: number,
  isShutDown: (handle: string) => boolean = () => false,
): Condition[] {
  const { monitors, members } = mesh;
  const found: Condition[] = [];
  if (monitors && monitors.inQuorum < monitors.wanted && monitorsShortMs >= monitorStartMs) {
    found.push(warning("MONITORS_FEW", fewMonitors(monitors, members)));
  }
  for (const { name, handle, maintenance } of members) {
    if (!maintenance || isShutDown(handle)) continue;
    const text = `${name} is in maintenance; when you are done, run: microceph cluster maintenance exit ${shellWord(name)}`;
    found.push(info("IN_MAINTENANCE", text));
  }
  return found;
}

function fewMonitors(
  { wanted, total, inQuorum, missing }: MonitorCounts,
  members: MeshStatus["members"],
): string {
  const spare = inQuorum - Math.floor(total / 2) - 1;
  const names = missing.length === 0 ? "" : ` (${missing.join(", ")} missing)`;
  const dead = members.find(
    ({ name, presence, outdated }) => presence === "failed" && !outdated && missing.includes(name),
  );
  const help =
    dead === undefined
      ? "for details, run: microceph explain mon"
      : `if ${dead.name} is permanently lost, run: microceph cluster remove ${shellWord(dead.name)} --dead`;
  return `${inQuorum} of ${wanted} monitors are in quorum${names}, and Ceph tolerates ${spare > 0 ? `the failure of ${spare} more` : "no further failure"}; ${help}`;
}
