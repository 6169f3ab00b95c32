// What the owner should do after a rollout has stopped. No recommendation starts a program again that has failed.
import type { RolloutScope } from "#health/remedies.ts";
import { mayRun, run, say, type Text, withCommand } from "#health/text.ts";
import type { RolloutBody } from "./decisions.ts";
import { faultOf, type Rollout } from "./progress.ts";

export interface Stop {
  readonly rollout: Rollout;
  /** The build that is available as an update; null if the repository offers no update. */
  readonly offered: string | null;
  /** Present while some members start their daemons from their previous package. */
  readonly unfinished?: { readonly canUndo: boolean; readonly hasFailedTrial: boolean };
}

export function adviceAfter({ rollout, offered, unfinished }: Stop): Text {
  const { body, turns } = rollout;
  const last = turns.at(-1);
  const repeat = (offer: typeof run): Text => repetition(body, offer);
  const isFaulty =
    unfinished?.hasFailedTrial ||
    last?.result?.outcome === "rolled-back" ||
    last?.result?.canUndo !== undefined;
  const dismissal = say`To leave the cluster as it is and dismiss this warning, ${mayRun("cancelRollout")}. `;
  const retry = say`${unfinished ? "" : dismissal}To try again after the cause is corrected,`;
  const correction =
    body.isOwnPackage || (offered !== null && offered !== body.build)
      ? say`To install a corrected version, ${repeat(run)}`
      : say`To look for a corrected version, ${run("checkForUpdate")}`;

  const stuck = last?.result?.stuckDaemon;
  if (stuck !== undefined)
    return say`The data of ${stuck} is kept, and only a corrected version can start that {daemon|service}. ${correction}`;
  if (body.isUndo) return say`${retry} ${run("undoUpdate")}`;
  if (unfinished && faultOf(rollout) === null && !isFaulty) {
    const undo = unfinished.canUndo ? say`To return to the previous version, ${mayRun("undoUpdate")}. ` : "";
    return say`${undo}To finish the update, ${repeat(run)}`;
  }
  if (unfinished?.canUndo) {
    const alternative = isFaulty
      ? "you have a corrected version to install"
      : "you can correct the cause and try again";
    return say`Undo the update, unless ${alternative}${repeat(withCommand)}. To undo it, ${run("undoUpdate")}`;
  }
  if (!isFaulty) return say`${retry} ${repeat(run)}`;
  return unfinished
    ? say`The update cannot be undone. Only if the new version was not the cause, correct the cause and ${repeat(mayRun)}. ${correction}`
    : say`Keep the present version until you have a corrected version to install${repeat(withCommand)}. To dismiss this warning, ${run("cancelRollout")}`;
}

function repetition({ steps, build, isOwnPackage, node }: RolloutBody, offer: typeof run): Text {
  const reboot = steps.find(({ action }) => action === "reboot");
  const scope: RolloutScope = {
    reboot: reboot === undefined ? "never" : reboot.ifNeeded ? "if-needed" : "always",
    systemUpdates: steps.some(({ action }) => action === "system-updates"),
    ...(node !== undefined && { node }),
  };
  return offer(build === null ? "repeatReboot" : isOwnPackage ? "repeatOwnUpdate" : "repeatUpdate", scope);
}
