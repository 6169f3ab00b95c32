import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { counted } from "#ids/counted.ts";
import { allHolds, isRunning, type KnowsHolds } from "./holds.ts";
import { findOutage } from "./scheduling/stored-outage.ts";
import {
  type FutureSnapshots,
  findFuture,
  findProblem,
  futureEntry,
  keepInEffect,
  policiesOf,
  policyRow,
  problemEntry,
} from "./scheduling/stored-policies.ts";
import { storedTarget } from "./share-targets.ts";
import { targetText, targetTitle } from "./target.ts";

const stopped = { code: "SNAPSHOTS_STOPPED", severity: "warning" } as const;

const schedulePaused = defineCondition<{ title: string; reason: string }>({
  ...stopped,
  problem: ({ title, reason }) => say`the snapshot schedule of ${title} is paused (${reason})`,
  advice: say`the schedule continues when the restore has finished. If the restore was interrupted, run the restore again`,
});

const scheduleStopped = defineCondition<{ name: string; title: string; reason: string; isMissing: boolean }>({
  ...stopped,
  problem: ({ title, reason }) => say`the snapshot schedule of ${title} has stopped (${reason})`,
  advice: ({ name, title, isMissing }) =>
    isMissing
      ? say`the schedule continues by itself when ${title} is back. If it was removed on purpose, ${run("removeSnapshotPolicy", { name })}`
      : say`repair the cause, and the schedule continues by itself. To see the snapshots, ${run("listSnapshots", { name })}`,
});

const scheduleSlowed = defineCondition<{ title: string; every: string; others: number }>({
  code: "SNAPSHOTS_SLOWED",
  severity: "warning",
  problem: ({ title, every, others }) =>
    say`snapshots of ${title}${others === 0 ? "" : ` and of ${others} more`} are taken only once a ${every}, because {Ceph|the cluster} cannot free the space of old snapshots while copies of the data are missing`,
  advice: say`repair or replace the node or disk that is offline. No snapshot is deleted early, and the usual schedule returns by itself`,
});

const inFuture = defineCondition<FutureSnapshots & { name: string; title: string }>({
  code: "SNAPSHOTS_IN_FUTURE",
  severity: "warning",
  problem: ({ title, count, newest }) =>
    say`a clock was wrong or is wrong now: ${title} has ${counted(count, "snapshot")} with a date in the future, up to ${newest}`,
  advice: ({ name }) =>
    say`Check the date on every {host|node}. If the date is right, remove the snapshots from the future, because the policy neither counts nor removes them. To see the snapshots, ${run("listSnapshots", { name })}`,
});

const restoreIncomplete = defineCondition<{ title: string; snapshot: string; safety: string }>({
  code: "RESTORE_INCOMPLETE",
  severity: "warning",
  problem: ({ title }) => say`an in-place restore has stopped, so ${title} might be only partly restored`,
  advice: ({ snapshot, safety }) =>
    safety === ""
      ? say`the restore has deleted files to make room, and the snapshot ${snapshot} is kept for you. Run the same restore again, and add a disk if it does not fit. If you no longer need the files of that snapshot, remove it`
      : say`restore the snapshot ${snapshot} in place again, or undo the restore by restoring the snapshot ${safety} in place. In both cases, restore the same path as before. To accept the current state, remove the snapshot ${safety}`,
});

export function scheduleConditions(services: DesiredServices): Condition[] {
  if (problemEntry.all(services).size + futureEntry.all(services).size === 0) return [];
  const policies = policiesOf(services).filter((policy) => keepInEffect(services, policy) !== null);
  return policies.flatMap((policy) => {
    const target = storedTarget(services, policy);
    const problem = findProblem(services, target);
    const named = { name: targetText(target), title: targetTitle(target) };
    const future = findFuture(services, target);
    const others =
      future === undefined || problem?.isMissing ? [] : [inFuture.raise({ ...named, ...future })];
    if (problem === undefined) return others;
    const args = { ...named, reason: problem.reason };
    const stop = problem.isPaused
      ? schedulePaused.raise(args)
      : scheduleStopped.raise({ ...args, isMissing: problem.isMissing === true });
    return [stop, ...others];
  });
}

/** Policies that take snapshots less often during an outage. */
export function slowdownConditions(services: DesiredServices): Condition[] {
  if (!findOutage(services)?.every) return [];
  const slowed = policiesOf(services).flatMap((policy) => {
    const every = policyRow(services, policy)?.slowed_to;
    return every === undefined ? [] : { every, title: targetTitle(storedTarget(services, policy)) };
  });
  const [first] = slowed;
  return first === undefined ? [] : [scheduleSlowed.raise({ ...first, others: slowed.length - 1 })];
}

/** Restores in place that have stopped halfway. */
export function restoreConditions(cluster: KnowsHolds): Condition[] {
  return allHolds(cluster)
    .filter((hold) => hold.inPlace && !isRunning(cluster, hold))
    .map((hold) => {
      const [snapshot = "", safety = ""] = hold.snapshots;
      const title = targetTitle(storedTarget(cluster.document.view().services, hold));
      return restoreIncomplete.raise({ title, snapshot, safety });
    });
}
