import { glob, lstat, readdir, readFile, rm, statfs } from "node:fs/promises";
import { basename, join } from "node:path";
import { PeriodicTask } from "#process/periodic-task.ts";

// restic's cache has no size limit, and shares its file system with the monitor's database.

/** The part of the file system that the cache leaves free. A monitor stops at 5 % (mon_data_avail_crit). */
const reservedShare = 0.1;
const evictionIntervalMs = 500;

/** How many bytes the file system lacks of its reserve. */
async function shortfall(directory: string): Promise<number> {
  const { blocks, bavail, bsize } = await statfs(directory);
  return (blocks * reservedShare - bavail) * bsize;
}

/** Deletes the oldest cached files until the reserve is free. A running restic downloads such a file again. */
async function evict(directory: string): Promise<void> {
  let missingBytes = await shortfall(directory);
  if (missingBytes <= 0) return;
  const files: { path: string; size: number; mtimeMs: number }[] = [];
  for await (const name of glob(["cache/**", "work-*/cache/**"], { cwd: directory })) {
    const path = join(directory, name);
    // A file with another name is still being written.
    const stats = /^[0-9a-f]{64}$/.test(basename(name)) ? await lstat(path).catch(() => null) : null;
    if (stats?.isFile()) files.push({ path, size: stats.size, mtimeMs: stats.mtimeMs });
  }
  for (const { path, size } of files.sort((a, b) => a.mtimeMs - b.mtimeMs)) {
    await rm(path, { force: true });
    missingBytes -= size;
    if (missingBytes <= 0) return;
  }
}

/** Keeps the reserve free until the task is stopped. A failed round is repeated by the next one. */
export function cacheEviction(directory: string): PeriodicTask {
  return new PeriodicTask(
    () => evict(directory),
    () => undefined,
  ).start(evictionIntervalMs);
}

/** Makes the cache under a directory usable. Returns false if the file system has no space for a cache. */
export async function prepareCache(directory: string): Promise<boolean> {
  const cache = join(directory, "cache");
  // restic refuses a repository whose cache has no number in its file `version`, and writes that file again if it is
  // missing. restic verifies the other files of its cache itself.
  for (const repository of await readdir(cache).catch(() => [])) {
    const path = join(cache, repository, "version");
    if (!/^\d+$/.test(await readFile(path, "utf8").catch(() => "1"))) await rm(path, { force: true });
  }
  await evict(directory);
  return (await shortfall(directory)) <= 0;
}
