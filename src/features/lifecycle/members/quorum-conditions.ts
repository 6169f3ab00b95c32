import type { MeshStatus, MonitorCounts } from "#api/contract/mesh-status.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { reinstallAndTakeBack } from "#health/reinstall-advice.ts";
import { run, say } from "#health/text.ts";

/** Milliseconds in which a monitor that is started is in quorum. */
export const monitorStartMs = 60_000;

const monitorsFew = defineCondition<MonitorCounts & { dead: MemberRef | undefined }>({
  code: "MONITORS_FEW",
  severity: "warning",
  causes: ["MON_DOWN"],
  delayMs: monitorStartMs,
  problem: ({ wanted, total, inQuorum, missing }) => {
    const spare = inQuorum - Math.floor(total / 2) - 1;
    const names = missing.length === 0 ? "" : ` (${missing.join(", ")} missing)`;
    return say`${inQuorum} of ${wanted} monitors are {in quorum|working}${names}, and {Ceph|the cluster} tolerates ${spare > 0 ? `the failure of ${spare} more` : "no further failure"}`;
  },
  advice: ({ dead }) =>
    dead === undefined
      ? say`for details, ${run("explain", { subject: "mon" })}`
      : say`if only the system disk of ${dead.name} has failed, ${reinstallAndTakeBack(dead)}; only if ${dead.name} is permanently lost, ${run("removeNode", { member: dead })}`,
});

const inMaintenance = defineCondition<MemberRef & { rebooting: boolean }>({
  code: "IN_MAINTENANCE",
  severity: "info",
  subject: ({ id, name }) => ({ member: { id, name } }),
  problem: ({ name }) => say`${name} is in maintenance`,
  advice: ({ id, name, rebooting }) =>
    rebooting
      ? say`the maintenance ends by itself when ${name} has started again`
      : say`when you are done, ${run("endMaintenance", { member: { id, name } })}`,
});

/** Monitors that are wanted and not there, and members that are away on purpose. */
export function quorumConditions(
  mesh: MeshStatus,
  monitorsShortMs: number,
  isShutDown: (handle: string) => boolean = () => false,
  hasFoundDisks: (member: string) => boolean = () => false,
): Condition[] {
  const { monitors, members } = mesh;
  const found: Condition[] = [];
  if (monitors && monitors.inQuorum < monitors.wanted) {
    const dead = members.find(
      ({ id, name, presence, outdated }) =>
        presence === "failed" && !outdated && !hasFoundDisks(id) && monitors.missing.includes(name),
    );
    found.push(
      ...monitorsFew.raiseAfter(monitorsShortMs, {
        ...monitors,
        dead: dead && { id: dead.id, name: dead.name },
      }),
    );
  }
  for (const { id, name, handle, maintenance, rebooting = false } of members) {
    if (maintenance && !isShutDown(handle)) found.push(inMaintenance.raise({ id, name, rebooting }));
  }
  return found;
}
