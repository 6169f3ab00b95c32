import { mkdir, readdir, rename, rm, unlink } from "node:fs/promises";
import { join } from "node:path";
import {
  readFileIfPresent,
  readLargeFileIfPresent,
  syncDirectory,
  writeFileAtomic,
} from "../../files/atomic-file.ts";
import { dataDirectoryName } from "./etcd-arguments.ts";
import { killProcess, type ProcessIdentity } from "./proc-identity.ts";

/** etcd's own log. */
export const logFile = "etcd.log";
const identityFile = "etcd.pid";
/**
 * This file marks that the directory has held a member's data, so missing data later means a loss and not a first
 * start. It contains the etcd version that last used the data. Earlier versions of this product left it empty.
 */
const startedFile = "started";
/** How long to wait for a killed process to exit. */
const killDeadlineMs = 3000;

/**
 * Tracks what earlier runs have left in the etcd directory: the process, the data, and the marker that there was data.
 */
export class EtcdDirectory {
  readonly #dir: string;

  constructor(dir: string) {
    this.#dir = dir;
  }

  async recordProcess(identity: ProcessIdentity): Promise<void> {
    await writeFileAtomic(join(this.#dir, identityFile), JSON.stringify(identity));
  }

  /**
   * Kills an etcd that survived an earlier run, as it can if the daemon died before the parent-death signal was set.
   * The process is not adopted, because its exit could not be observed, and a restart takes less than half a second.
   */
  async killProcess(): Promise<boolean> {
    const text = await readFileIfPresent(join(this.#dir, identityFile));
    const identity = text === undefined ? undefined : parseIdentity(text);
    return identity !== undefined && (await killProcess(identity, killDeadlineMs));
  }

  /**
   * The state of the data. `unfinished` is the data of a first start that never completed: a single etcd that is killed
   * between creating its log and writing its first entry waits for a leader forever. `lost` means that valid data has
   * disappeared. A new etcd in its place would have forgotten its votes.
   */
  async data(): Promise<"none" | "unfinished" | "present" | "lost"> {
    const files = await readdir(join(this.#dir, dataDirectoryName, "member", "wal")).catch(() => []);
    const hasWal = files.some((name) => name.endsWith(".wal"));
    const started = (await readFileIfPresent(join(this.#dir, startedFile))) !== undefined;
    if (hasWal) return started ? "present" : "unfinished";
    return started ? "lost" : "none";
  }

  /** Call once etcd has answered, and before reporting that it has started. */
  async recordStarted(version: string): Promise<void> {
    if ((await readFileIfPresent(join(this.#dir, startedFile))) !== version) {
      await writeFileAtomic(join(this.#dir, startedFile), version);
    }
  }

  /** The etcd version that last used the data, or undefined if neither the marker file nor etcd's log records it. */
  async lastVersion(): Promise<string | undefined> {
    const recorded = await readFileIfPresent(join(this.#dir, startedFile));
    if (recorded !== undefined && recorded !== "") return recorded;
    const log = (await readLargeFileIfPresent(join(this.#dir, logFile))) ?? "";
    return [...log.matchAll(/"etcd-version":"([^"]{1,40})"/g)].at(-1)?.[1];
  }

  /**
   * Moves the data of an unfinished first start aside. No caller has used that data, so only the latest copy is kept.
   */
  async setUnfinishedAside(): Promise<void> {
    const aside = join(this.#dir, `${dataDirectoryName}.unfinished`);
    await rm(aside, { recursive: true, force: true });
    await rename(join(this.#dir, dataDirectoryName), aside);
    await syncDirectory(this.#dir);
  }

  /** Moves any remaining data aside without deleting it, so that the next start is a first start. */
  async setDataAside(suffix: string): Promise<void> {
    await mkdir(this.#dir, { recursive: true, mode: 0o700 });
    await rename(join(this.#dir, dataDirectoryName), join(this.#dir, `${dataDirectoryName}.${suffix}`)).catch(
      ignoreAbsent,
    );
    await unlink(join(this.#dir, startedFile)).catch(ignoreAbsent);
    await syncDirectory(this.#dir);
  }
}

function parseIdentity(text: string): ProcessIdentity | undefined {
  try {
    const { pid, startTime } = JSON.parse(text) as Partial<ProcessIdentity>;
    return Number.isSafeInteger(pid) && Number.isSafeInteger(startTime) && pid !== undefined && pid > 1
      ? { pid, startTime: startTime ?? 0 }
      : undefined;
  } catch {
    return undefined;
  }
}

function ignoreAbsent(error: NodeJS.ErrnoException): void {
  if (error.code !== "ENOENT") throw error;
}
