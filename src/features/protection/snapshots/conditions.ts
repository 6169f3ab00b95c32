import type { Condition } from "../../../api/contract/health.ts";
import type { DesiredServices } from "../../../control/services/daemon-kind.ts";
import { shellWord } from "../../../ids/shell-word.ts";
import { warning } from "../../monitoring/status/condition.ts";
import { allHolds, isRunning, type KnowsHolds } from "./holds.ts";
import { findProblem, keepInEffect, policiesOf, policyRow } from "./stored-policies.ts";
import { parseTarget, targetTitle } from "./target.ts";

const code = "SNAPSHOTS_STOPPED";

/** @param olderLeader the leader's name, if it runs a version without snapshot policies */
export function scheduleConditions(services: DesiredServices, olderLeader: string | undefined): Condition[] {
  const policies = policiesOf(services).filter((policy) => keepInEffect(services, policy) !== null);
  if (olderLeader !== undefined && policies.length > 0) {
    const text = `the leader ${olderLeader} runs a version of MicroCeph Mesh that does not run snapshot policies; install the current version on ${olderLeader}`;
    return [warning(code, text)];
  }
  return policies.flatMap(({ target: text }) => {
    const target = parseTarget(text);
    const problem = findProblem(services, target);
    if (problem === undefined) return [];
    if (problem.isPaused) {
      return warning(
        code,
        `the snapshot schedule of ${targetTitle(target)} is paused (${problem.reason}); the schedule continues when the restore has finished. If the restore was interrupted, run the restore again`,
      );
    }
    const remedy = problem.isMissing
      ? `if ${targetTitle(target)} was removed or renamed on purpose, run: microceph snapshot policy remove ${shellWord(text)}`
      : `repair the cause, and the schedule continues by itself. To see the snapshots, run: microceph snapshot list ${shellWord(text)}`;
    return warning(
      code,
      `the snapshot schedule of ${targetTitle(target)} has stopped (${problem.reason}); ${remedy}`,
    );
  });
}

/** Policies that take snapshots less often during an outage. */
export function slowdownConditions(services: DesiredServices): Condition[] {
  const slowed = policiesOf(services).flatMap((policy) => {
    const every = policyRow(services, policy)?.slowed_to;
    return every === undefined ? [] : { every, title: targetTitle(parseTarget(policy.target)) };
  });
  const [first] = slowed;
  if (first === undefined) return [];
  const subject = slowed.length === 1 ? first.title : `${first.title} and of ${slowed.length - 1} more`;
  return [
    warning(
      "SNAPSHOTS_SLOWED",
      `snapshots of ${subject} are taken only once a ${first.every}, because Ceph cannot free the space of old snapshots while copies of the data are missing; repair or replace the node or disk that is offline. No snapshot is deleted early, and the usual schedule returns by itself`,
    ),
  ];
}

/** Restores in place that have stopped halfway. */
export function restoreConditions(cluster: KnowsHolds): Condition[] {
  return allHolds(cluster)
    .filter((hold) => hold.inPlace && !isRunning(cluster, hold))
    .map(({ target, snapshots: [snapshot, safety] }) =>
      warning(
        "RESTORE_INCOMPLETE",
        `an in-place restore has stopped, so ${targetTitle(parseTarget(target))} might be only partly restored; restore the snapshot ${snapshot} in place again, or undo the restore by restoring the snapshot ${safety} in place. In both cases, restore the same path as before. To accept the current state, remove the snapshot ${safety}`,
      ),
    );
}
