import { dirname } from "node:path/posix";
import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { SnapshotFiles } from "#features/storage/snapshots/contract.ts";
import { jsonIn } from "#ids/json.ts";
import type { Repository } from "../restic/repository.ts";

type FileEntry = SnapshotFiles["entries"][number];

/** The directory with a share's or file system's files in its restic snapshot. */
const root = "/files";
const mostEntries = 5000;
const listTimeoutMs = 280_000;
const types: Readonly<Record<string, FileEntry["type"]>> = {
  file: "file",
  dir: "directory",
  symlink: "symlink",
};
const node = z.object({
  name: z.string(),
  type: z.string(),
  path: z.string(),
  size: z.number().default(0),
  mtime: z.string(),
});

/** Lists one directory in the restic snapshot of a share or file system. restic is stopped at the limit. Throws NOT_FOUND. */
export async function listFiles(
  repository: Pick<Repository, "run" | "restic">,
  { snapshot, path }: { readonly snapshot: string; readonly path: string },
  limit: number = mostEntries,
): Promise<SnapshotFiles> {
  const directory = path === "" ? root : `${root}/${path}`;
  const entries: FileEntry[] = [];
  const truncation = new AbortController();
  let isDirectory = false;
  const onOutput = (line: string): void => {
    const found = node.safeParse(jsonIn(line)).data;
    if (found?.path === directory) isDirectory = found.type === "dir";
    if (found === undefined || dirname(found.path) !== directory) return;
    const type = types[found.type] ?? "other";
    // restic has the time as the client has set it, which may be invalid.
    const modified = new Date(Date.parse(found.mtime) || 0).toISOString();
    if (entries.length === limit) truncation.abort();
    else
      entries.push({
        name: found.name,
        type,
        bytes: type === "file" ? found.size : null,
        modified_at: modified,
      });
  };
  const argv = repository.restic("--no-lock", "ls", snapshot, directory);
  await repository
    .run({ argv }, { onOutput, signal: truncation.signal, deadlineMs: listTimeoutMs })
    .catch((error: unknown) => {
      if (!truncation.signal.aborted) throw error;
    });
  if (!isDirectory) {
    throw new MicrocephError("NOT_FOUND", `the backup has no directory /${path}`, {
      hint: "Choose another directory, or another backup.",
    });
  }
  const rank = ({ type }: FileEntry): number => (type === "directory" ? 0 : 1);
  return { path, entries: entries.sort((a, b) => rank(a) - rank(b)), truncated: truncation.signal.aborted };
}
