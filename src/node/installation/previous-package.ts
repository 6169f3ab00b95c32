// The way back from an update that has not succeeded yet (docs/design/updates.md#the-way-back).
import { readdirSync } from "node:fs";
import { link, mkdir, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { readFileIfPresent, syncDirectory } from "#files/atomic-file.ts";
import { existsNow } from "#files/exists.ts";
import { isEarlierBuild } from "#version/build-order.ts";
import { hostTaskDirectory, isPackageOnTrial } from "./package-trial.ts";

export interface PreviousPackage {
  readonly build: string;
  readonly file: string;
}

const directoryIn = (stateDir: string): string => join(stateDir, "previous");

/** If this symbolic link exists, it names the active runtime instead of the link `runtime`. See `beforeStoreOpens`. */
export const previousRuntimeLink = (stateDir: string): string => join(directoryIn(stateDir), "runtime");

/** The package that this host had before its unfinished updates; null if no update is unfinished. */
export function previousPackage(stateDir: string): PreviousPackage | null {
  const directory = directoryIn(stateDir);
  const name = existsNow(directory) ? readdirSync(directory).find((one) => one.endsWith(".deb")) : undefined;
  if (name === undefined) return null;
  return { build: basename(name, ".deb"), file: join(directory, name) };
}

/**
 * During the trial of `build`, keeps the package that `host-task` has saved. That script belongs to the previous
 * version, and deletes its own copy. A package from an earlier unfinished update stays, because it is the last one that
 * is known to work.
 */
export async function keepPreviousPackage(stateDir: string, build: string): Promise<void> {
  if (!isPackageOnTrial(stateDir) || previousPackage(stateDir) !== null) return;
  const task = hostTaskDirectory(stateDir);
  const saved = /^previous=(.+)$/m.exec((await readFileIfPresent(join(task, "progress"))) ?? "")?.[1];
  if (saved === undefined || !isEarlierBuild(saved, build)) return;
  const directory = directoryIn(stateDir);
  await discardPreviousPackage(stateDir);
  await mkdir(directory);
  await link(join(task, "previous.deb"), join(directory, `${saved}.deb`));
  for (const path of [directory, dirname(directory)]) await syncDirectory(path);
}

export async function discardPreviousPackage(stateDir: string): Promise<void> {
  await rm(directoryIn(stateDir), { recursive: true, force: true });
}
