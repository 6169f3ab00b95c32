import { mkdir, rename, rm, unlink } from "node:fs/promises";
import { join } from "node:path";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import {
  readFileIfPresent,
  readLargeFileIfPresent,
  syncDirectory,
  writeFileAtomic,
} from "#files/atomic-file.ts";
import { ignoring, listIfPresent } from "#files/if-present.ts";
import { dataDirectoryName } from "./etcd-arguments.ts";
import { killProcess, type ProcessIdentity } from "./proc-identity.ts";

/** etcd's own log. */
export const logFile = "etcd.log";
const identityFile = "etcd.pid";
/**
 * The name of a marker file, which shows that etcd has had data in this directory. If the marker exists and the data
 * does not, the data was lost. The file contains the version of etcd that last used the data. Earlier versions of
 * microcephd left the file empty.
 */
const startedFile = "started";
/** The name of the file that identifies the decision which added this etcd member. */
const decisionFile = "decision";
/** How long to wait for a killed process to exit. */
const killDeadlineMs = 3000;

/**
 * Tracks what earlier runs of the daemon have left behind: a running etcd process, etcd's data, and the marker file
 * that shows that etcd has had data.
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
   * Kills an etcd process that is left over from an earlier run of the daemon. That can happen if the daemon died
   * before etcd's parent-death signal was set. Reusing the process is not worthwhile: this daemon could not observe its
   * exit, and restarting etcd takes less than half a second.
   */
  async killProcess(): Promise<boolean> {
    const text = await readFileIfPresent(join(this.#dir, identityFile));
    const identity = text === undefined ? undefined : parseIdentity(text);
    return identity !== undefined && (await killProcess(identity, killDeadlineMs));
  }

  /**
   * Classifies the state of etcd's data directory. Two of the results mean that etcd must not be started as it is:
   * - `unfinished`: etcd's first start never completed. If a single-member etcd is killed between creating its
   *   write-ahead log and writing the first entry, it waits forever for a leader at its next start.
   * - `lost`: etcd had valid data, which has disappeared. Starting etcd without the data would be unsafe, because etcd
   *   would have forgotten how it voted in Raft elections.
   */
  async data(): Promise<"none" | "unfinished" | "present" | "lost"> {
    const wal = join(this.#dir, dataDirectoryName, "member", "wal");
    const files = await listIfPresent(wal).catch((cause: unknown): never => {
      throw new MicrocephError(
        "NOT_READY",
        `etcd's data cannot be listed (${messageOf(cause)}). Run \`dmesg\` to check the system disk for errors, and then restart microcephd`,
        { cause, data: { isUnlisted: true } },
      );
    });
    const hasWal = files.some((name) => name.endsWith(".wal"));
    const started = (await readFileIfPresent(join(this.#dir, startedFile))) !== undefined;
    if (hasWal) return started ? "present" : "unfinished";
    return started ? "lost" : "none";
  }

  /**
   * Writes the marker file that shows that etcd has data. Call this once etcd has answered, and before reporting that
   * etcd has started.
   */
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
   * Renames etcd's data directory after a first start of etcd that never completed, so that etcd can start again from
   * scratch. If an earlier call has left such a renamed directory, that directory is deleted, because it holds nothing
   * of value.
   */
  async setUnfinishedAside(): Promise<void> {
    const aside = join(this.#dir, `${dataDirectoryName}.unfinished`);
    await rm(aside, { recursive: true, force: true });
    await rename(join(this.#dir, dataDirectoryName), aside);
    await syncDirectory(this.#dir);
  }

  /** The decision that added this etcd member; undefined on a founder, and for a member that an earlier version added. */
  decision(): Promise<string | undefined> {
    return readFileIfPresent(join(this.#dir, decisionFile));
  }

  async recordDecision(decision: string): Promise<void> {
    await mkdir(this.#dir, { recursive: true, mode: 0o700 });
    await writeFileAtomic(join(this.#dir, decisionFile), decision);
  }

  /** Moves any remaining data aside without deleting it, so that the next start is a first start. */
  async setDataAside(now: Date): Promise<void> {
    const suffix = `lost-${now.toISOString().replaceAll(":", "")}`;
    await mkdir(this.#dir, { recursive: true, mode: 0o700 });
    await rename(join(this.#dir, dataDirectoryName), join(this.#dir, `${dataDirectoryName}.${suffix}`)).catch(
      ignoring("ENOENT"),
    );
    await unlink(join(this.#dir, startedFile)).catch(ignoring("ENOENT"));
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
