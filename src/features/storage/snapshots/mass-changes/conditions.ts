import type { DesiredServices } from "../../../../control/services/daemon-kind.ts";
import { type Condition, defineCondition } from "../../../../health/condition.ts";
import { mayRun, say, type Text } from "../../../../health/text.ts";
import { permitFormat } from "../../../../version/formats.ts";
import {
  hasSnapshot,
  type MassChange,
  massChangeEntry,
  provisionalHolds,
} from "../../share-volumes/change-holds.ts";
import { scheduledTime } from "../scheduling/retention.ts";

function heldText({ isHeld, snapshot }: MassChange): Text {
  if (!isHeld) return say`Nothing more is held, because the share already has two holds`;
  return snapshot === null
    ? say`The last backup from before the change, if there is one, is held and does not expire`
    : say`The snapshot ${snapshot} is held and does not expire, like the last backup from before the change, if there is one`;
}

function restoreAdvice({ share: name, snapshot, before, fs, path }: MassChange): Text {
  if (snapshot === null) return say`To find the backup to restore, ${mayRun("listBackups")}`;
  const restore =
    fs === undefined
      ? say`${mayRun("restoreShare", { name, snapshot })}`
      : say`copy them from the share's previous versions, or from /.snap/${snapshot}${path} in the file system ${fs}`;
  return (scheduledTime(snapshot) ?? 0) <= Date.parse(before)
    ? say`To get the files back, ${restore}`
    : say`Even the oldest scheduled snapshot may have changed files, so prefer a backup. To find one, ${mayRun("listBackups")}`;
}

const massChange = defineCondition<MassChange & { format: number }>({
  code: "SHARE_MASS_CHANGE",
  severity: "warning",
  problem: ({ share, before }) =>
    say`most files of the share ${share} were rewritten or deleted after ${before.slice(0, 16).replace("T", " ")} UTC`,
  advice: (change) =>
    say`${heldText(change)}. ${change.format < permitFormat ? say`Finish the upgrade of all {members|nodes}, because earlier versions ignore holds. ` : ""}If you did not expect the change, disconnect the computer that made it, which may have ransomware. ${restoreAdvice(change)}. When the files are as you want them, ${mayRun("releaseHolds", { name: change.share })}`,
});

const notChecked = defineCondition<{ name: string; reason: string }>({
  code: "SHARE_NOT_CHECKED",
  severity: "warning",
  problem: ({ name, reason }) =>
    say`the share ${name} cannot be checked for damage by ransomware (${reason})`,
  advice: ({ name }) =>
    say`repair the cause. The last checked snapshot and backup are held until the check after a later snapshot or backup succeeds. If the share no longer gets either, ${mayRun("releaseHolds", { name })}`,
});

/** Each change is an incident of its own, and therefore sends its own alert. */
export function massChangeConditions(services: DesiredServices, readFormat: () => number): Condition[] {
  const changes = [...massChangeEntry.all(services)].map(([id, change]) => {
    const snapshot = hasSnapshot(services, change) ? change.snapshot : null;
    return {
      ...massChange.raise({ ...change, snapshot, format: readFormat() }),
      incidentId: `mass-change:${id}`,
    };
  });
  const failures = provisionalHolds(services).flatMap(({ share: name, failure }) =>
    failure?.isLasting ? notChecked.raise({ name, reason: failure.reason }) : [],
  );
  return [...changes, ...failures];
}
