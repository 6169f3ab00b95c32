// What `mirrors/directories.py` reads of mirrored directories.

import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { pathsOf } from "#node/runtime-of.ts";
import type { Asker } from "./site-rbd.ts";

export const omittedByFileMirror =
  "Only snapshots are mirrored. The copy has no extended attributes, ACLs, quotas, layouts or special files, and hard links become separate files.";

/** The subvolume that contains this path; null for any other path, including that of a subvolume itself. */
export function subvolumeAround(path: string): string | null {
  return (
    /^(\/volumes\/[^/]+\/[^/]+)\/[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}(?:\/|$)/.exec(path)?.[1] ?? null
  );
}

/** Times are milliseconds since the epoch. */
const directory = z.object({
  changedAt: z.number(),
  /** The directory's own snapshots, oldest first. */
  snapshots: z.array(z.object({ name: z.string(), at: z.number() })),
});
export type SourceDirectory = z.output<typeof directory>;

/** A directory that does not exist is null. */
export async function readDirectories(
  { cluster, signal }: Asker,
  fs: string,
  paths: readonly string[],
): Promise<Record<string, SourceDirectory | null>> {
  const task = { name: "mirrors.directories:work", request: { fs, paths } };
  const found = await runAsAdmin(pathsOf(cluster), task, { signal });
  return z.record(z.string(), directory.nullable()).parse(found);
}
