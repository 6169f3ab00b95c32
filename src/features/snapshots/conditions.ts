import type { Condition } from "../../api/contract/health.ts";
import type { DesiredServices } from "../../control/services/daemon-kind.ts";
import { shellWord } from "../../ids/shell-word.ts";
import { warning } from "../status/condition.ts";
import { allHolds, isRunning, type KnowsHolds } from "./holds.ts";
import { findProblem, keepInEffect, policiesOf } from "./stored-policies.ts";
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
