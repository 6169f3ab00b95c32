import { randomBytes } from "node:crypto";
import {
  closeSync,
  constants,
  fchmodSync,
  fsync,
  openSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { open, readdir, readFile, unlink } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { ignoring } from "./if-present.ts";

/**
 * The one step that waits for the disk, and so the one that leaves this thread: each way over Node's thread pool takes a
 * turn of the event loop, which is long while a cluster is built.
 */
const sync = promisify(fsync);

const asDirectory = constants.O_RDONLY | constants.O_DIRECTORY;

/** Sync a directory, so that a name made or renamed in it survives power loss. It may be slow, or hang. */
export async function syncDirectory(path: string): Promise<void> {
  await using directory = await open(path, asDirectory);
  await directory.sync();
}

async function syncLocalDirectory(path: string): Promise<void> {
  const directory = openSync(path, asDirectory);
  try {
    await sync(directory);
  } finally {
    closeSync(directory);
  }
}

/**
 * Replace a small local file as a whole: write a temporary one beside it, sync it, rename it, sync the directory.
 * A reader sees the old or the new content, also after power loss.
 */
export async function writeFileAtomic(
  path: string,
  content: string | Uint8Array,
  mode = 0o600,
): Promise<void> {
  const temporary = join(dirname(path), `.${basename(path)}.${randomBytes(6).toString("hex")}.tmp`);
  try {
    const file = openSync(temporary, "w", mode);
    try {
      fchmodSync(file, mode);
      writeFileSync(file, content);
      await sync(file);
    } finally {
      closeSync(file);
    }
    renameSync(temporary, path);
  } catch (error) {
    await unlink(temporary).catch(() => undefined);
    throw error;
  }
  await syncLocalDirectory(dirname(path));
}

/** Names that `writeFileAtomic` and the making of a node's key give to files that are not whole yet. */
const temporaryName = /^.+\.[0-9a-f]{12}\.tmp$/;

/**
 * Remove what runs that were killed have left at or below a directory that only this process writes to: they may
 * hold keys. How many files.
 */
export async function removeTemporaries(root: string): Promise<number> {
  let removed = 0;
  // Not `recursive`, which follows links: a manager's modules lead to thousands of the system's files.
  for (const entry of await readdir(root, { withFileTypes: true })) {
    const path = join(root, entry.name);
    if (entry.isDirectory()) removed += await removeTemporaries(path).catch(() => 0);
    else if (entry.isFile() && temporaryName.test(entry.name)) {
      await unlink(path).catch(() => undefined);
      removed += 1;
    }
  }
  return removed;
}

/**
 * The content of a small local file, or undefined when there is none. It is read in this thread, like the local
 * store: the way over Node's thread pool costs several times as much as a small file.
 */
export async function readFileIfPresent(path: string): Promise<string | undefined> {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

/** The same for a file that may be large or slow, such as a log: other work goes on meanwhile. */
export async function readLargeFileIfPresent(path: string): Promise<string | undefined> {
  return readFile(path, "utf8").catch(ignoring("ENOENT"));
}

/** Like `writeFileAtomic`, but leaves a file that already has this text untouched. */
export async function writeFileIfChanged(path: string, text: string, mode?: number): Promise<void> {
  if ((await readFileIfPresent(path)) !== text) await writeFileAtomic(path, text, mode);
}
