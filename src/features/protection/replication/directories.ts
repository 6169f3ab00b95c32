// What `mirror_directories.py` reads of mirrored directories.
import { z } from "zod";
import { runPythonTask } from "../../../ceph/command/python-task.ts";
import type { ForeignAccess } from "../../../ceph/command/rbd.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import type { Asker } from "./site-rbd.ts";

const task = { module: "mirror_directories", directory: import.meta.dirname };
/** An earlier copy is compared with its last snapshot, file by file. */
const comparisonTimeoutMs = 240_000;

export const omittedByFileMirror =
  "Only snapshots are mirrored. The copy has no extended attributes, ACLs, quotas, layouts or special files, and hard links become separate files. Ceph can miss later changes to a file with several hard links.";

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
  const request = { fs, paths };
  const found = await runPythonTask(cluster.deps.cephNode.deps.paths, { ...task, request }, { signal });
  return z.record(z.string(), directory.nullable()).parse(found);
}

/**
 * cephfs-mirror deletes whatever its destination has beyond the source. So the destination must be missing, empty, or
 * an unchanged copy of this directory. Throws REPLICATION_CONFLICT, and USAGE for a path that cannot have snapshots.
 */
export async function checkDestination(
  { cluster, signal }: Asker,
  fs: string,
  path: string,
  site: string,
  remote: ForeignAccess,
): Promise<void> {
  const subvolume = subvolumeAround(path);
  if (subvolume !== null) {
    throw new MicrocephError(
      "USAGE",
      `${path} lies inside a subvolume, so it has no snapshots of its own, and nothing would be copied`,
      { hint: `Mirror the whole subvolume, with \`--dir-path ${subvolume}\`.` },
    );
  }
  const found = await runPythonTask(
    cluster.deps.cephNode.deps.paths,
    { ...task, request: { fs, path, remote } },
    { deadlineMs: comparisonTimeoutMs, signal },
  );
  if (found === "empty" || found === "copy") return;
  const content = found === "changed" ? "has been changed since it was last mirrored" : "holds other data";
  throw new MicrocephError(
    "REPLICATION_CONFLICT",
    `${path} of ${fs} at ${site} ${content}, which mirroring would overwrite or delete`,
    {
      hint: `At ${site}, save what you need from that directory, and then rename or remove the directory, subvolume or share. Then run this command again.`,
      data: { volume: fs, path, remote: site },
    },
  );
}
