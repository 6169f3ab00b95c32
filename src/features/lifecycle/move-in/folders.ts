import {
  copyFile,
  cp,
  lchown,
  link,
  lstat,
  mkdir,
  open,
  readdir,
  readlink,
  rename,
  rm,
  stat,
  symlink,
} from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { backingFile, readyMarker } from "#ceph/daemons/osd/osd.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { readFileIfPresent, syncDirectory, writeFileAtomic } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";

/** The data directories of one daemon. At any moment, at most one of them can be started. */
export interface Homes {
  readonly theirs: string;
  readonly ours: string;
}

export const refusal = (text: string): MicrocephError => new MicrocephError("MOVE_REFUSED", text);
const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true });

/** Durably. Does nothing where there is nothing to rename. */
async function renameIfThere(from: string, to: string): Promise<void> {
  if (!(await exists(from))) return;
  await rename(from, to);
  await syncDirectory(dirname(to));
}

async function syncTree(folder: string): Promise<void> {
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() && !entry.isDirectory()) continue;
    const file = await open(join(entry.parentPath, entry.name));
    await file.sync().finally(() => file.close());
  }
  await syncDirectory(folder);
}

/** The newest data while it is copied, and an outdated copy afterwards. Neither side starts a daemon from these. */
const moving = ".moving";
const outdated = ".aside-moved";

/** The name of a data directory without what a move has added. */
export function plainName(name: string): string {
  return name.replace(/\.(moving|aside-moved|incoming)$/, "");
}

/**
 * Hand over the directory of a stopped monitor, manager or metadata server. Each direction copies the newest data: a
 * monitor that started from an outdated store would forget what it has promised. After a crash either direction
 * completes. `added`: files that the copy gets, by name.
 */
export async function handOver(
  from: string,
  to: string,
  added: Readonly<Record<string, string>> = {},
): Promise<void> {
  const [hasFrom, hasTo] = await Promise.all([exists(from), exists(to)]);
  if (hasFrom && hasTo) throw refusal(`both ${from} and ${to} exist: move the outdated directory elsewhere`);
  if (hasTo) return outdate(from);
  if (hasFrom) await outdate(to);
  else if (await exists(to + moving)) return renameIfThere(to + moving, to);
  await renameIfThere(from, from + moving);
  const work = `${to}.incoming`;
  await remove(work);
  try {
    await cp(from + moving, work, { recursive: true, dereference: true });
    await giveToRoot(work);
    for (const [name, text] of Object.entries(added)) await writeFileAtomic(join(work, name), text);
    await syncTree(work);
  } catch (error) {
    await remove(work);
    await renameIfThere(from + moving, from);
    throw error;
  }
  await renameIfThere(work, to);
  await outdate(from);
}

/** Root's copy of a file keeps its owner, and MicroCeph's confined root cannot open the files of another user. */
async function giveToRoot(directory: string): Promise<void> {
  if (process.getuid?.() !== 0) return;
  for (const name of await readdir(directory, { recursive: true })) {
    const path = join(directory, name);
    const { uid, gid } = await lstat(path);
    if (uid !== 0 || gid !== 0) await lchown(path, 0, 0);
  }
}

async function outdate(home: string): Promise<void> {
  if (!(await exists(home + moving))) return;
  await remove(home + outdated);
  await renameIfThere(home + moving, home + outdated);
}

/** Stands for `ready`, without which neither side starts an OSD. */
export const fencedMarker = "ready.moved";

export function fenceOsd(home: string): Promise<void> {
  return renameIfThere(join(home, readyMarker), join(home, fencedMarker));
}

export function unfenceOsd(home: string): Promise<void> {
  return renameIfThere(join(home, fencedMarker), join(home, readyMarker));
}

/**
 * Make our directory of an OSD, fenced; the OSD may run meanwhile. No data is copied: a loop file gets a second name,
 * so both sides see every write, and the file outlives MicroCeph's removal.
 */
export async function mirrorOsd({ theirs, ours }: Homes): Promise<void> {
  if (await exists(ours)) return;
  const work = `${ours}.incoming`;
  await remove(work);
  await mkdir(work, { recursive: true, mode: 0o700 });
  for (const entry of await readdir(theirs, { withFileTypes: true })) {
    const [from, to] = [join(theirs, entry.name), join(work, entry.name)];
    if (entry.isSymbolicLink()) {
      const target = resolve(theirs, await readlink(from));
      await symlink(basename(target) === backingFile ? backingFile : target, to);
    } else if (entry.name === backingFile) await link(from, to);
    else if (entry.isFile()) await copyFile(from, to);
  }
  await fenceOsd(work);
  await syncTree(work);
  await renameIfThere(work, ours);
}

/** Whether both directories are those of the same OSD, on the very same device or file. */
export async function shareStore({ theirs, ours }: Homes): Promise<boolean> {
  const [a, b] = await Promise.all(
    [theirs, ours].map((home) => stat(join(home, "block"), { bigint: true }).catch(() => null)),
  );
  // A disk that is removed and added again gets its old number, and another UUID.
  const uuids = await Promise.all(
    [theirs, ours].map(async (home) => (await readFileIfPresent(join(home, "fsid")))?.trim()),
  );
  return uuids[0] === uuids[1] && a != null && b != null && a.dev === b.dev && a.ino === b.ino;
}

/** Give a stopped OSD back. Our directory goes only while theirs leads to the same store. */
export async function returnOsd(homes: Homes): Promise<void> {
  const { theirs, ours } = homes;
  if (await exists(ours)) {
    if (!(await shareStore(homes))) throw refusal(`${theirs} no longer points to this OSD's data`);
    // It may have got another key here.
    await copyFile(join(ours, "keyring"), join(theirs, "keyring"));
    await syncTree(theirs);
    await renameIfThere(ours, `${ours}.incoming`);
  }
  await unfenceOsd(theirs);
  await remove(`${ours}.incoming`);
}

/** Why `mirrorOsd` could not carry all of this OSD's data over; null when it can. */
export async function storeObstacle({ theirs, ours }: Homes): Promise<string | null> {
  const names = await readdir(theirs);
  if (names.some((name) => name.startsWith("unencrypted")))
    return "the OSD is encrypted, so it cannot be moved: drain and purge it with `ceph osd`, then add its disk again";
  const loop = await lstat(join(theirs, backingFile)).catch(() => null);
  for (const name of ["block", ...names.filter((one) => one.startsWith("block."))]) {
    const store = await stat(join(theirs, name)).catch(() => null);
    if (store?.isBlockDevice()) continue;
    if (loop === null || store?.ino !== loop.ino || store.dev !== loop.dev)
      return `${name} points neither to a device nor to the OSD's own loop file`;
    if (loop.dev !== (await stat(dirname(ours))).dev)
      return `the OSD's loop file is not on the same file system as ${dirname(ours)}`;
  }
  return null;
}
