import { z } from "zod";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";

/** The name of a snapshot says who created it, and thereby who may remove it. */
export const namePrefixes = {
  scheduled: "scheduled-",
  backup: "backup-",
  restore: "before-restore-",
} as const;

export const origin = z.enum(["scheduled", "manual", "backup", "restore"]);
export type Origin = z.output<typeof origin>;

export function originOf(name: string): Origin {
  return origin.options.find((one) => one !== "manual" && name.startsWith(namePrefixes[one])) ?? "manual";
}

/** Any snapshot that may exist, including one that was created with Ceph's own tools. */
export const snapshotName = z
  .string()
  .regex(/^[^\s/@\p{C}._-][^/@\p{C}]{0,239}$/u, "is not the name of a snapshot");

export const newSnapshotName = z
  .string()
  .regex(/^[A-Za-z0-9][\w.-]{0,63}$/, {
    error: "must start with a letter or digit, and have at most 64 letters, digits and . _ -",
    abort: true,
  })
  .refine(
    (name) => originOf(name) === "manual",
    `must not start with ${Object.values(namePrefixes).join(" or ")}, because those prefixes mark automatic snapshots`,
  );

/** The longest name of a file in CephFS, in bytes. */
const longestName = 255;
const byteLength = (text: string): number => new TextEncoder().encode(text).length;

/** A path within a share or file system. The result has no leading, trailing or repeated slash. */
export const filePath = z
  .string()
  .max(4096)
  .overwrite((path) =>
    path
      .split("/")
      .filter((name) => name !== "" && name !== ".")
      .join("/"),
  )
  .refine(
    (path) => !/(?:^|\/)(?:\.\.|\.snap)(?:\/|$)|\0/.test(path),
    "must not contain .. or .snap; write the path relative to the root of the share",
  )
  .refine(
    (path) => path.split(/[/\\]/).every((name) => byteLength(name) <= longestName),
    `must not contain a name of more than ${longestName} bytes`,
  );

/**
 * The default destination of a restore: "a/b.txt" becomes "a/b (restored 2026-01-31 23.00.00).txt".
 * @param time from `localTimeText`, like the times of the other names here
 */
export function restoredPath(path: string, isDirectory: boolean, time: string): string {
  // Windows allows no colon in a name.
  const label = `restored ${time.replace("T", " ").replaceAll(":", ".")}`;
  if (path === "") return label;
  const at = path.lastIndexOf("/") + 1;
  const name = path.slice(at);
  const extension = isDirectory ? "" : (/(?<=.)(?:\.tar)?\.[^. ]{1,10}$/.exec(name)?.[0] ?? "");
  const ending = ` (${label})${extension}`;
  const stem = [...name.slice(0, name.length - extension.length)];
  // The name of a resource fork is two bytes longer.
  while (byteLength(`._${stem.join("")}${ending}`) > longestName) stem.pop();
  // A copy in the recycle bin would expire.
  const start = path.startsWith(`${recycleBinName}/`) ? recycleBinName.length + 1 : 0;
  return `${path.slice(start, at)}${stem.join("")}${ending}`;
}

/** Only the names of scheduled snapshots are parsed, and those are in UTC. */
export function timedSnapshotName(prefix: string, time: string): string {
  return prefix + time.replace("T", "-").replaceAll(":", "_");
}

/** A further snapshot within the same second gets a number. */
export function manualSnapshotName(time: string, taken: readonly string[]): string {
  const first = timedSnapshotName("manual-", time);
  let name = first;
  for (let number = 2; taken.includes(name); number += 1) name = `${first}-${number}`;
  return name;
}

export function restoredImageName(name: string, time: string): string {
  return `${name.slice(0, 170)}-restored-${time.replace(/[-:]/g, "").replace("T", "-")}`;
}
