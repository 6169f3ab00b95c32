// The web page uses this file too.
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { ShareUsage } from "./contract.ts";

/** Pairs of a label and a figure of the whole share. */
export function usageFacts(usage: ShareUsage): [string, string][] {
  const { used_bytes: used, quota_bytes: quota, snapshots, fs_snapshot_bytes: held } = usage;
  const estimate =
    held === null
      ? "Their size is not known at the moment."
      : `The snapshots of all shares in the file system ${usage.fs} together hold about ${formatBytes(held)} of deleted or overwritten data.`;
  return [
    ["Used", `${formatBytes(used)}${quota === null ? "" : ` of ${formatBytes(quota)}`}`],
    ["Recycle bin", `${formatBytes(usage.recycle_bin_bytes)}, which counts as used`],
    [
      "Snapshots",
      snapshots === 0 ? "none" : `${counted(snapshots, "snapshot")}, not counted as used. ${estimate}`,
    ],
  ];
}

export const incompleteText =
  "This folder has too many entries to read them all, so larger ones may be missing.";

export function entryName({ path }: Pick<ShareUsage["entries"][number], "path">): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

export function usageText(usage: ShareUsage): string {
  const { name, path, entries } = usage;
  const row = (bytes: number, text: string): string => `${formatBytes(bytes).padStart(12)}  ${text}`;
  const lines = [
    ...usageFacts(usage).map(([label, text]) => `${`${label}:`.padEnd(14)}${text}`),
    "",
    row(usage.bytes, `${name}/${path}`),
    ...entries.map((one) =>
      row(one.bytes, `${"  ".repeat(one.depth + 1)}${entryName(one)}${one.is_folder ? "/" : ""}`),
    ),
    ...(usage.other_bytes > 0 ? [row(usage.other_bytes, "  (smaller files and folders)")] : []),
    ...(usage.complete ? [] : ["", incompleteText]),
    ...(entries.some(({ is_folder }) => is_folder)
      ? ["", `To look into a folder, run: microceph share usage ${shellWord(name)} FOLDER/SUBFOLDER`]
      : []),
  ];
  return `${lines.join("\n")}\n`;
}
