import { counted } from "#ids/counted.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { PurgePlan, SnapshotList, SpaceDelay } from "./contract.ts";

// The terminal and the web page show the same sentences.

/** Empty if Ceph frees the space of deleted snapshots at once. */
export function delaySentences({ waits_for_copies: waits, moving_percent: percent }: SpaceDelay): string[] {
  if (waits)
    return [
      "Copies of the data are missing, so Ceph frees the space only after the offline node or disk is back or replaced.",
    ];
  if (percent === undefined) return [];
  const part = percent === 100 ? "the space" : `about ${percent} % of the space`;
  return [`Data is moving between disks, so Ceph frees ${part} only after the move has finished.`];
}

export function freedText(delay: SpaceDelay): string {
  return delaySentences(delay)[0] ?? "Ceph frees the space in the background.";
}

/** Empty unless a policy removes snapshots whose space returns only later. */
export function expirySentences(list: SnapshotList): string[] {
  return list.policy === null
    ? []
    : delaySentences(list).map((text) => `Old snapshots still expire. ${text}`);
}

/** One phrase for each target. It names the snapshots that no schedule took, because somebody chose to keep those. */
export function snapshotsByTarget(list: PurgePlan["removed"]): string[] {
  return list.map(({ target, snapshots }) => {
    const named = snapshots.filter((name) => !name.startsWith("scheduled-"));
    const scheduled = snapshots.length - named.length;
    const parts = [...(scheduled > 0 ? [`${scheduled} scheduled`] : []), ...named];
    return `${counted(snapshots.length, "snapshot")} of ${target} (${parts.join(", ")})`;
  });
}

export function sparedSentences({ spared, held = [] }: PurgePlan): string[] {
  return [
    ...snapshotsByTarget(spared).map(
      (phrase) => `Kept for a hold, a restore, a backup or a clone: ${phrase}.`,
    ),
    ...held.map(
      (target) =>
        `The held snapshot of ${target} may have the only good versions of changed or deleted files. If you do not need those versions, run \`microceph snapshot release ${shellWord(target)} --yes-i-really-mean-it\`, and then delete the snapshots again.`,
    ),
  ];
}

/** What to know before confirming. */
export function purgeWarnings(plan: PurgePlan): string[] {
  return [
    "If files were damaged or encrypted, the snapshots may hold their only good versions, so add a disk instead.",
    ...delaySentences(plan),
    ...sparedSentences(plan),
  ];
}

export function purgedSentences(result: PurgePlan): string[] {
  const deleted = snapshotsByTarget(result.removed).map((phrase) => `Deleted ${phrase}.`);
  if (deleted.length === 0) return ["No snapshot was deleted.", ...sparedSentences(result)];
  return [...deleted, ...sparedSentences(result), freedText(result)];
}
