import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";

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
  const directory = await mkdtemp(join(parent, "temporary-"));
  try {
    const file = join(directory, "file");
    if (content !== null) await writeFile(file, content, { mode: 0o600 });
    return await work(file);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
