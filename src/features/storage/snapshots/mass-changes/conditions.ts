import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { listed } from "#features/storage/capacity/words.ts";
import {
  hasSnapshot,
  isOfPresentShare,
  type MassChange,
  massChangeEntry,
  provisionalHolds,
  withPresentName,
} from "#features/storage/share-volumes/change-holds.ts";
import { computerText } from "#features/storage/share-volumes/computer-text.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { mayRun, recommend, run, say, type Text } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import { scheduledTime } from "../scheduling/retention.ts";

type KnownChange = MassChange & { readonly isShareRemoved: boolean };

const utc = (time: string): string => `${time.slice(0, 19).replace("T", " ")} UTC`;

function heldText({ isHeld, snapshot }: MassChange): Text {
  if (!isHeld) return say`Nothing more is held, because the share already has two holds`;
  return snapshot === null
    ? say`The last backup from before the change, if there is one, is held and does not expire`
    : say`The snapshot ${snapshot} is held and does not expire, like the last backup from before the change, if there is one`;
}

/** A sample cannot tell ordinary work from the beginning of an attack, so the advised snapshot may lack good work. */
function laterWorkText({ isHeld, snapshot, before, alsoHeld = [] }: MassChange): string {
  const advisedAt = scheduledTime(snapshot ?? "") ?? Date.parse(before);
  const later = alsoHeld.filter((one) => (scheduledTime(one) ?? Infinity) > advisedAt);
  return isHeld && later.length > 0
    ? `Newer good versions of some files may be in ${listed(later.map((one) => `the held snapshot ${one}`))}. After the restore, copy the good ones from the share's previous versions, before you release the holds. `
    : "";
}

/** The record has no writes, and others may have worked meanwhile, so this states facts and blames nobody. */
function actorsText({ changedBy }: MassChange): string {
  const { actors = [], hasGap = false } = changedBy ?? {};
  const sentences = actors.map(({ user, count, first, last, ...client }) => {
    const time = utc(first) === utc(last) ? `at ${utc(last)}` : `from ${utc(first)} to ${utc(last)}`;
    return `The SMB user ${user} on ${computerText(client)} made at least ${counted(count, "deletion or rename", "deletions or renames")} there ${time}. `;
  });
  return `${sentences.join("")}${hasGap ? "The record of deletions and renames by SMB may have a gap in that time. " : ""}`;
}

export function lossText({ losses }: MassChange): string {
  const amounts = losses.map(({ folder, files, bytes }) => {
    const place = folder === "" ? "" : ` in the folder ${JSON.stringify(folder)}`;
    return `about ${counted(files, "file")} (${formatBytes(bytes)})${place}`;
  });
  return listed(amounts) || "most files";
}

function restoreAdvice({
  share: name,
  snapshot,
  before,
  fs,
  path,
  losses,
  isShareRemoved,
}: KnownChange): Text {
  const attack = say`disconnect the computer that made the change, which may have ransomware`;
  if (snapshot === null || (scheduledTime(snapshot) ?? 0) > Date.parse(before))
    return say`${snapshot === null ? "" : "Even the oldest scheduled snapshot may have changed files, so use it only if you have no backup. "}Otherwise ${attack}. Restore the held backup as a new share, and then use that share${recommend("restoreHeldBackup", { name })}`;
  if (fs !== undefined)
    return say`Otherwise ${attack}. Copy the files from the share's previous versions, or from /.snap/${snapshot}${path} in the file system ${fs}`;
  if (isShareRemoved)
    return say`Otherwise ${attack}. Create the share again with the same name, which brings back its files and snapshots, and then restore the held snapshot`;
  const folder = losses.length === 1 ? losses[0]?.folder : undefined;
  const accident = folder
    ? say`If only that folder was changed, by accident, ${mayRun("restoreFolder", { name, snapshot, folder })}. `
    : "";
  return say`${accident}Otherwise ${attack}. To return the whole share to the held snapshot, ${run("restoreShare", { name, snapshot })}`;
}

/** @param first the share's oldest change that no restore has undone, because a later hold may contain its damage */
function recoveryAdvice(change: MassChange, first: KnownChange | undefined): Text {
  const name = change.share;
  if (first === undefined)
    return say`A restore has brought the good files back. Check that they open, back them up if you use backups, and then ${run("releaseHolds", { name })}`;
  const earlier =
    Date.parse(first.before) < Date.parse(change.before)
      ? `The share had already changed after ${utc(first.before)}, so the following steps use the first hold. `
      : "";
  return say`If the files are as you want them, and their earlier versions may expire, ${mayRun("releaseHolds", { name })}. If such changes are routine in this share, also ${mayRun("expectMassChanges", { name })}. ${earlier}${restoreAdvice(first)}`;
}

const massChange = defineCondition<MassChange & { first: KnownChange | undefined }>({
  code: "SHARE_MASS_CHANGE",
  severity: "warning",
  problem: (change) =>
    say`in the share ${change.share}, ${lossText(change)} were rewritten or deleted after ${utc(change.before)}`,
  advice: (change) =>
    say`${actorsText(change)}${heldText(change)}. ${laterWorkText(change)}${recoveryAdvice(change, change.first)}`,
});

const notChecked = defineCondition<{ name: string; reason: string }>({
  code: "SHARE_NOT_CHECKED",
  severity: "warning",
  problem: ({ name, reason }) =>
    say`the share ${name} cannot be checked for damage by ransomware (${reason})`,
  advice: ({ name }) =>
    say`repair the cause. The last checked snapshot and backup are held until the check after a later snapshot or backup succeeds. If the share no longer gets either, ${mayRun("releaseHolds", { name })}`,
});

const removedShareHeld = defineCondition<MassChange>({
  code: "REMOVED_SHARE_HELD",
  severity: "warning",
  problem: ({ share, before, removedWhile }) =>
    say`the share ${share} was removed while ${removedWhile === "unchecked" ? "its check for ransomware was failing" : "some of its files were being rewritten or deleted"}, so its copies from before ${utc(before)} are held`,
  advice: (hold) =>
    say`${heldText(hold)}. To find that backup, ${mayRun("listBackups")}. If you do not need the earlier versions of the files, ${mayRun("releaseRemovedHolds", { name: hold.share })}`,
});

/** Each change is an incident of its own, and therefore sends its own alert. */
export function massChangeConditions(services: DesiredServices): Condition[] {
  const oldestFirst = [...massChangeEntry.all(services)]
    .map(([id, change]) => ({
      ...withPresentName(services, change),
      id,
      isShareRemoved: !isOfPresentShare(services, change),
      snapshot: hasSnapshot(services, change) ? change.snapshot : null,
    }))
    .sort((a, b) => Date.parse(a.before) - Date.parse(b.before));
  const changes = oldestFirst.map(({ id, ...change }) => {
    const first = oldestFirst.find(
      ({ path, restoredAt, removedWhile }) =>
        path === change.path && restoredAt === undefined && removedWhile === undefined,
    );
    return {
      ...(change.removedWhile === undefined
        ? massChange.raise({ ...change, first })
        : removedShareHeld.raise(change)),
      incidentId: `mass-change:${id}`,
    };
  });
  const failures = provisionalHolds(services).flatMap(({ share: name, failure }) =>
    failure?.isLasting ? notChecked.raise({ name, reason: failure.reason }) : [],
  );
  return [...changes, ...failures];
}
