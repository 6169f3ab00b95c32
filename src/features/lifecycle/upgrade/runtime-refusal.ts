import { type Condition, defineCondition } from "#health/condition.ts";
import { mention, say, type Text } from "#health/text.ts";
import type { RuntimeRefusal } from "#version/runtime-choice.ts";
import { obstacleAdvice, obstacleReason } from "#version/upgrade-path.ts";

interface RefusedOn {
  readonly name: string;
  /** The name of the snap; undefined outside a snap. */
  readonly snap: string | undefined;
  readonly refusal: RuntimeRefusal;
}

const restartAdvice =
  "That member runs the required intermediate version now. Once every member does, restart microcephd on each of them to activate the installed version.";

function adviceOf({ snap, refusal }: RefusedOn): Text {
  if (refusal.needsOnlyRestart) return say`${restartAdvice}`;
  // snapd keeps only two revisions, so another refresh would delete the revision that this node still uses.
  if (snap !== undefined && !refusal.isStranded)
    return say`Undo the last refresh with ${mention("revertSnap", { name: snap })}. ${obstacleAdvice(refusal)}`;
  return say`${obstacleAdvice(refusal)}`;
}

const declaration = {
  code: "RUNTIME_REFUSED",
  isLocal: true,
  problem: ({ name, refusal }: RefusedOn) =>
    refusal.isStranded
      ? say`${name} has no etcd that can open its data, so it does not vote: ${obstacleReason(refusal)}`
      : say`${name} does not use the Ceph and etcd of the installed package, and keeps its previous ones: ${obstacleReason(refusal)}`,
} as const;
const upgradeRefused = defineCondition<RefusedOn>({ ...declaration, severity: "warning", advice: adviceOf });
const downgradeRefused = defineCondition<RefusedOn>({ ...declaration, severity: "info" });

/** An earlier package is how an owner goes back to an earlier microcephd, so a refused downgrade needs no action. */
function needsAction({ steps, isStranded }: RuntimeRefusal): boolean {
  return steps.length > 0 || isStranded;
}

export function refusalCondition(facts: RefusedOn): Condition {
  return (needsAction(facts.refusal) ? upgradeRefused : downgradeRefused).raise(facts);
}

/** Why `cluster upgrade run` must not begin, and what to do; empty if this node's runtime does not prevent it. */
export function upgradeBlocker(refusal: RuntimeRefusal | null): string {
  if (refusal === null || !needsAction(refusal)) return "";
  return `${obstacleReason(refusal)}. ${refusal.needsOnlyRestart ? restartAdvice : obstacleAdvice(refusal)}`;
}
