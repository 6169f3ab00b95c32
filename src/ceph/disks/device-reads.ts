import { realpath, stat } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { exists } from "#files/exists.ts";
import { deviceNumber } from "./inventory.ts";

/**
 * The timeout for reading a disk. A large disk needs up to 30 s to spin up, and the kernel retries a failing command
 * for another 30 s.
 */
export const diskTimeoutMs = 120_000;

/**
 * The pending read of each disk. The map is global, because it protects Node's thread pool, which the whole process
 * shares.
 */
const lastReads = new Map<string, Promise<unknown>>();

/**
 * Reads of disks may occupy at most half of Node's I/O threads. `bin/microcephd` raises the number of those threads
 * above libuv's default of four.
 */
const maxPendingReads = Math.ceil((Number(process.env.UV_THREADPOOL_SIZE) || 4) / 2);

/**
 * Runs `read` when no other read of the same disk, or of one of its partitions, is pending. At most `maxPendingReads`
 * disks are read at once. Both limits exist because a read of a hung disk cannot be cancelled, and blocks one of the
 * threads that do all file I/O of this process. Rejects with the code ETIMEDOUT after `timeoutMs`. A read that has not
 * begun by then never begins.
 */
export async function readInTurn<T>(
  path: string,
  read: () => Promise<T>,
  timeoutMs: number = diskTimeoutMs,
): Promise<T> {
  const disk = await diskOf(path);
  const timeout = Promise.withResolvers<never>();
  const timer = setTimeout(
    () => timeout.reject(Object.assign(new Error(`${path} does not respond`), { code: "ETIMEDOUT" })),
    timeoutMs,
  );
  try {
    while (lastReads.has(disk) || lastReads.size >= maxPendingReads) {
      await Promise.race([lastReads.get(disk) ?? Promise.race(lastReads.values()), timeout.promise]);
    }
    const reading = read().finally(() => lastReads.delete(disk));
    lastReads.set(
      disk,
      reading.catch(() => undefined),
    );
    return await Promise.race([reading, timeout.promise]);
  } finally {
    clearTimeout(timer);
  }
}

/** Returns a key that is the same for all names of a disk and of its partitions. The device is not opened. */
async function diskOf(path: string): Promise<string> {
  const found = await stat(path).catch(() => undefined);
  if (!found?.isBlockDevice()) return path;
  const number = deviceNumber(found.rdev);
  const directory = await realpath(`/sys/dev/block/${number}`).catch(() => undefined);
  if (directory === undefined) return number;
  return basename((await exists(`${directory}/partition`)) ? dirname(directory) : directory);
}
