import { lstat, mkdtempDisposable, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";

/** Earlier versions put keys into `key-*`. The survey of a cluster to adopt has that cluster's key in `adopt-*`. */
const leftoverName = /^(?:temporary|key|adopt)-/;

/**
 * Gives `work` the path of a file for another program to read or write. If `content` is null, the file does not exist
 * yet. The file is in a new directory below `parent` that only this user can enter, so `work` may also create files
 * beside it. The directory is deleted when `work` ends.
 */
export async function withTemporaryFile<T>(
  parent: string,
  content: string | Uint8Array | null,
  work: (file: string) => Promise<T>,
): Promise<T> {
  await using directory = await mkdtempDisposable(join(parent, "temporary-"));
  const file = join(directory.path, "file");
  if (content !== null) await writeFile(file, content, { mode: 0o600 });
  return await work(file);
}

/**
 * Deletes the temporary directories that a killed process has left in `parent`, because they may contain keys. None of
 * them may be in use. @returns the number of deleted directories
 */
export async function removeTemporaryDirectories(parent: string): Promise<number> {
  let removed = 0;
  for (const name of await readdir(parent)) {
    if (!leftoverName.test(name)) continue;
    const path = join(parent, name);
    const entry = await lstat(path);
    // Another user could redirect the deletion of their own directory with a symbolic link.
    if (!entry.isDirectory() || entry.uid !== process.geteuid?.()) continue;
    await rm(path, { recursive: true, force: true });
    removed += 1;
  }
  return removed;
}
