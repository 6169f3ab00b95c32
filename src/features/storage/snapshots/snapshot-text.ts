import type { Paint } from "#cli/render/paint.ts";
import { alignedTable, type Table } from "#cli/render/table.ts";
import { bytes, line, moment } from "#cli/render/words.ts";
import { counted } from "#ids/counted.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { PolicyRow, Restored, SnapshotFiles, SnapshotList } from "./contract.ts";
import { expirySentences } from "./purge-text.ts";

function table(header: readonly string[], rows: readonly (readonly string[])[], paint: Paint): string {
  return alignedTable(
    header,
    rows.map((row) => row.map((text) => ({ text }))),
    paint,
  );
}

export function policyText({ target, every, keep, problem, slowed_to: slowed }: PolicyRow): string {
  const text =
    line(`The policy of ${target} takes a snapshot every ${every} and keeps ${keep}.`) +
    (slowed === undefined
      ? ""
      : line(`While copies of the data are missing, it takes a snapshot only every ${slowed}.`));
  return problem === null ? text : text + line(`The schedule has stopped: ${problem}`);
}

export function policyTable(policies: readonly PolicyRow[]): Table {
  return {
    header: ["TARGET", "EVERY", "KEEP", "PROBLEM"],
    rows: policies.map(({ target, every, keep, problem, slowed_to: slowed }) => [
      target,
      every,
      keep,
      problem ?? (slowed === undefined ? "" : `only every ${slowed}, while copies are missing`),
    ]),
  };
}

export function snapshotsText(listed: SnapshotList, paint: Paint): string {
  const { target, policy, snapshots } = listed;
  const rows = snapshots.map(({ name, created_at: createdAt, origin, held }) => [
    name,
    moment(createdAt),
    held ? `${origin} (held)` : origin,
  ]);
  const list =
    rows.length === 0
      ? line(`There are no snapshots of ${target}.`)
      : table(["NAME", "TAKEN (UTC)", "ORIGIN"], rows, paint);
  if (policy !== null) return list + policyText(policy) + expirySentences(listed).map(line).join("");
  return `${list}No snapshots are scheduled. To schedule them, run:\n  microceph snapshot policy set ${shellWord(target)}\n`;
}

export function filesText({ entries, truncated }: SnapshotFiles, paint: Paint): string {
  if (entries.length === 0) return line("The directory is empty.");
  const rows = entries.map(({ name, type, bytes: size, modified_at: modifiedAt }) => [
    moment(modifiedAt),
    size === null ? type : bytes(size, " "),
    type === "directory" ? `${name}/` : name,
  ]);
  const note = truncated ? line(`Only the first ${entries.length} entries are listed.`) : "";
  return table(["MODIFIED (UTC)", "SIZE", "NAME"], rows, paint) + note;
}

export function restoredText(restored: Restored): string {
  const { target, snapshot, restored_to: to, safety_snapshot: safety, files, skipped } = restored;
  const isInPlace = safety !== null;
  const count = isInPlace ? (restored.replaced ?? null) : files;
  const what = `${count === null ? "" : `${counted(count, "file")} from `}the snapshot ${snapshot}`;
  const place = target.startsWith("image:") ? `the image ${to}` : to === "" ? target : `"${to}" in ${target}`;
  const unchanged = count === null ? 0 : (files ?? 0) - count;
  const unlisted = restored.skipped_count - skipped.length;
  return [
    `Restored ${what} to ${place}.`,
    ...(unchanged > 0 ? [`${counted(unchanged, "file")} already matched the snapshot.`] : []),
    ...(target.startsWith("image:") && !isInPlace
      ? [
          "The new image does not inherit the original's snapshots, snapshot policy, mirroring or link to a template.",
        ]
      : []),
    ...(restored.deleted ? [`Deleted ${counted(restored.deleted, "file")} that the snapshot lacks.`] : []),
    ...(safety === null
      ? []
      : [`The snapshot ${safety} has the data that was replaced, and is kept until you remove it.`]),
    ...(skipped.length === 0
      ? []
      : ["These files were left as they are, because a client opened or changed them during the restore:"]),
    ...skipped.map((path) => `  ${path}`),
    ...(unlisted > 0 ? [`  and ${unlisted} more`] : []),
    ...(restored.damaged ?? []).map((name) =>
      target.startsWith("image:")
        ? `Data of this image was given up, so ${name} has zeros or older contents there if the snapshot is older than that loss.`
        : `${name} was left out, because a part of it was lost. Restore it from a backup, or copy what is left from the previous versions or from .snap.`,
    ),
  ]
    .map((text) => `${text}\n`)
    .join("");
}
