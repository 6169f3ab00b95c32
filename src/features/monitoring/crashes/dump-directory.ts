// Unprivileged daemons write the crash directory, and root reads it. Nothing here follows a link or deletes recursively.

import { constants } from "node:fs";
import { open, readdir, rmdir, unlink } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { ignoring } from "#files/if-present.ts";
import { readUntrustedFile } from "#files/untrusted-file.ts";
import { jsonIn } from "#ids/json.ts";

/** A dump's directory is named after its crash ID, which is a time and a UUID. */
const idPattern = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z)_[0-9a-f-]{36}$/;
/** The monitors store every report. */
const maxReportLength = 64 * 1024;

const logTailBytes = 1024 * 1024;

const metadata = z
  .object({
    crash_id: z.string(),
    entity_name: z.string().regex(/^[\w.-]{1,200}$/),
    backtrace: z.array(z.string()).optional(),
    mgr_module: z.string().optional(),
  })
  .catchall(z.union([z.string(), z.number(), z.boolean()]));
export type CrashMetadata = z.infer<typeof metadata>;

export interface Dump {
  readonly id: string;
  /** Milliseconds since the epoch. */
  readonly at: number;
}

/** The newest first. Entries that are not dumps are left out. */
export async function listDumps(directory: string): Promise<Dump[]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch(ignoring("ENOENT"));
  return (entries ?? [])
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => ({ id: name, at: Date.parse(idPattern.exec(name)?.[1] ?? "") }))
    .filter(({ at }) => !Number.isNaN(at))
    .sort((a, b) => b.at - a.at);
}

/** Undefined if the dump is still being written, or is invalid. */
export async function readMetadata(directory: string, id: string): Promise<CrashMetadata | undefined> {
  const text = await inDump(directory, id, (dump) => readUntrustedFile(join(dump, "meta")));
  if (text === undefined || text.length > maxReportLength) return undefined;
  const parsed = metadata.safeParse(jsonIn(text)).data;
  return parsed?.crash_id === id ? parsed : undefined;
}

/** True if the daemon had been asked to stop before it crashed, according to the end of the dump's log. */
export async function wasStopping(directory: string, id: string): Promise<boolean> {
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  const found = await inDump(directory, id, async (dump) => {
    await using log = await open(join(dump, "log"), flags).catch(ignoring("ENOENT", "ELOOP", "ENXIO"));
    const stats = await log?.stat();
    if (log === undefined || !stats?.isFile()) return false;
    const length = Math.min(stats.size, logTailBytes);
    const { buffer } = await log.read(Buffer.alloc(length), 0, length, stats.size - length);
    return buffer.includes("received  signal: Terminated");
  });
  return found === true;
}

/** The log is the only large file of a dump. */
export async function removeLog(directory: string, id: string): Promise<void> {
  await removeFiles(directory, id, ["log"]);
}

/** Removes the files that Ceph writes. A directory with other contents is left in place. */
export async function removeDump(directory: string, id: string): Promise<void> {
  await removeFiles(directory, id, ["meta", "log", "done"]);
  await rmdir(join(directory, id)).catch(ignoring("ENOENT", "ENOTEMPTY", "ENOTDIR"));
}

async function removeFiles(directory: string, id: string, names: readonly string[]): Promise<void> {
  await inDump(directory, id, async (dump) => {
    for (const name of names) await unlink(join(dump, name)).catch(ignoring("ENOENT", "EISDIR"));
  });
}

/** `work` gets a path through a file descriptor, which stays valid if the directory is swapped for a link. */
async function inDump<T>(
  directory: string,
  id: string,
  work: (dump: string) => Promise<T>,
): Promise<T | undefined> {
  const flags = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
  await using handle = await open(join(directory, id), flags).catch(ignoring("ENOENT", "ENOTDIR", "ELOOP"));
  if (handle === undefined) return undefined;
  return await work(`/proc/self/fd/${handle.fd}`);
}
