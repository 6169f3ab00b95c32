import { mkdir, open, readFile, rename, rm, statfs } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { adminConnection } from "#ceph/command/rbd.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { runBound } from "#ceph/daemons/run-bound.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { syncDirectory } from "#files/atomic-file.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { isOffline } from "#mesh/presence/presence-member.ts";
import type { CephWork } from "#node/define-job.ts";
import { namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import type { RunResult } from "#process/run-program.ts";
import { printed } from "./journals.ts";
import { type Discard, discardSchema } from "./repair-steps.ts";

export const callMs = 60_000;
/** Some of Ceph's tools read all metadata, which takes hours for many millions of files on hard disks. */
const toolMs = 24 * 3_600_000;
/** A monitor stops when less than 5 % of its file system are free (mon_data_avail_crit). */
const reservedShare = 0.1;
const spaceIntervalMs = 200;
/** The lock's object is in a namespace of its own, where CephFS and its tools do not see it. */
const lockNamespace = "microceph";
const lockName = "repair";
const discardAttribute = "discard";

const groupsSchema = z.object({ pg_stats: z.array(z.object({ state: z.string() })).default([]) });
const lockSchema = z.object({ lockers: z.array(z.object({ name: z.string(), cookie: z.string() })) });

export type PoolWork = Pick<CephWork, "id" | "cluster" | "ceph" | "signal">;

/** The bytes that may still be written to a directory. Negative if its file system is already too full. */
async function spareBytesIn(directory: string): Promise<number> {
  const { bavail, blocks, bsize } = await statfs(directory);
  return (bavail - blocks * reservedShare) * bsize;
}

/** The metadata pool of a file system that is being repaired. */
export class MetadataPool {
  readonly #work: PoolWork;
  readonly #name: string;
  /** Binary data is exchanged with `rados` through files in this directory, because `runProgram` passes only text. */
  readonly #runDirectory: string;

  constructor(work: PoolWork, name: string) {
    this.#work = work;
    this.#name = name;
    this.#runDirectory = pathsOf(work.cluster).run;
  }

  /** Runs one of Ceph's tools as the administrator. Throws the errors of `runProgram`. */
  tool(
    program: string,
    args: readonly string[],
    deadlineMs = toolMs,
    signal = this.#work.signal,
  ): Promise<RunResult> {
    const { deps } = this.#work.cluster.deps.cephNode;
    return runBound(deps, program, [...adminConnection(deps.paths), ...args], { deadlineMs, signal });
  }

  rados(...args: string[]): Promise<RunResult> {
    return this.tool("rados", ["-p", this.#name, ...args], callMs);
  }

  /** Null if the object does not exist. */
  readObject(name: string): Promise<Buffer | null> {
    return withTemporaryFile(this.#runDirectory, "", async (file) => {
      try {
        await this.rados("get", name, file);
      } catch (error) {
        if (printed(error, /error getting .*\(2\)/)) return null;
        throw error;
      }
      return readFile(file);
    });
  }

  /** Replaces the object's data. This is atomic for up to 4 MiB. */
  async writeObject(name: string, data: Buffer): Promise<void> {
    await withTemporaryFile(this.#runDirectory, data, (file) => this.rados("put", name, file));
  }

  /** Sets a key in the object's omap. */
  async writeKey(name: string, key: string, value: Buffer): Promise<void> {
    await withTemporaryFile(this.#runDirectory, value, (file) =>
      this.rados("setomapval", name, key, "--input-file", file),
    );
  }

  /** Metadata that only seems damaged because of a disk must not be rebuilt. Throws RECOVERY_REFUSED. */
  async check(): Promise<void> {
    const { ceph, signal } = this.#work;
    const answer = await ceph.run(["pg", "ls-by-pool", this.#name], { deadlineMs: callMs, signal });
    const states = parseAnswer("pg ls-by-pool", groupsSchema, answer).pg_stats.map(({ state }) => state);
    const bad = states.find((state) => !/\bactive\b/.test(state) || /inconsistent|unfound|stale/.test(state));
    if (bad === undefined && states.length > 0) return;
    throw new MicrocephError(
      "RECOVERY_REFUSED",
      `the pool ${this.#name}, which holds the file system's metadata, is partly offline or has damaged copies (${bad ?? "unknown"})`,
      {
        hint: "First resolve the incidents about hosts, disks and copies in `microceph status`. Then try again.",
      },
    );
  }

  /** Unlike `cephfs-journal-tool journal export`, this also works if the journal has lost an object. Throws DISK_FULL. */
  async save(spareBytes = spareBytesIn): Promise<string> {
    const { id, cluster, ceph, signal } = this.#work;
    const directory = join(pathsOf(cluster).state, "saved-metadata");
    const file = join(directory, `${this.#name.replaceAll("/", "_")}-${id.slice(0, 8)}.rados`);
    const partial = `${file}.partial`;
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await rm(partial, { force: true });
    // Ceph only estimates the size of directories.
    const needed = 2 * ((await ceph.poolUsage({ deadlineMs: callMs, signal })).get(this.#name) ?? 0);
    const missing = needed - (await spareBytes(directory));
    if (missing > 0) {
      throw new MicrocephError("DISK_FULL", `${directory} has no room for a copy of the metadata`, {
        hint: `Free ${formatBytes(missing)} there, or run the command on another member.`,
      });
    }
    const full = new AbortController();
    const watch = new PeriodicTask(
      async () => {
        if ((await spareBytes(directory)) >= 0) return;
        full.abort(
          new MicrocephError("DISK_FULL", `the copy of the metadata would have filled ${directory}`, {
            hint: "The partial copy was deleted. Free more space there, or run the command on another member.",
          }),
        );
      },
      (error) => full.abort(error),
    ).start(spaceIntervalMs);
    try {
      await this.tool(
        "rados",
        ["-p", this.#name, "export", partial],
        toolMs,
        AbortSignal.any([signal, full.signal]),
      ).catch((error: unknown) => {
        full.signal.throwIfAborted();
        throw error;
      });
      await using handle = await open(partial, "r");
      await handle.sync();
      await rename(partial, file);
    } finally {
      await watch.stop();
      await rm(partial, { force: true });
    }
    await syncDirectory(directory);
    return file;
  }

  /**
   * Takes the lock that keeps two members from repairing at once, or confirms that this member still has it. The lock
   * of a member that is offline is broken. Throws RECOVERY_REFUSED.
   */
  async lock(): Promise<void> {
    const { cluster } = this.#work;
    const holder = await this.#holder();
    if (holder?.cookie === cluster.handle) return;
    const other = namedMembers(cluster).find(({ handle }) => handle === holder?.cookie);
    if (other !== undefined && !isOffline(presenceOf(cluster, other.id))) {
      throw new MicrocephError("RECOVERY_REFUSED", `${other.name} has begun to repair this file system`, {
        hint: `Run the command on ${other.name} instead.`,
      });
    }
    if (holder !== undefined) await this.#lockCommand("break", holder.name, "--lock-cookie", holder.cookie);
    await this.#lockCommand("get", "--lock-cookie", cluster.handle);
  }

  async hasLock(): Promise<boolean> {
    return (await this.#holder())?.cookie === this.#work.cluster.handle;
  }

  /** A lock that was broken is not taken again, because the file system may have served since. Throws RECOVERY_REFUSED. */
  async confirmLock(): Promise<void> {
    if (await this.hasLock()) return;
    throw new MicrocephError("RECOVERY_REFUSED", "another member has taken over the repair", {
      hint: "If `microceph status` still reports damage, run the command again.",
    });
  }

  /** A note is an attribute of the lock's object, so that a later repair on any member finds it. */
  async readNote(name: string): Promise<string | null> {
    const names = (await this.#inNamespace("listxattr", lockName)).stdout.split("\n");
    if (!names.includes(name)) return null;
    return (await this.#inNamespace("getxattr", lockName, name)).stdout.trim();
  }

  async writeNote(name: string, value: string): Promise<void> {
    await this.#inNamespace("setxattr", lockName, name, value);
  }

  /** Reads from the monitors' key store, which survives the loss of the pool's objects. */
  readMonitorKey(key: string): Promise<string | undefined> {
    return this.#work.ceph.secret(key, { deadlineMs: callMs, signal: this.#work.signal });
  }

  writeMonitorKey(key: string, value: string): Promise<void> {
    return this.#work.ceph.setSecret(key, value, { deadlineMs: callMs, signal: this.#work.signal });
  }

  async readDiscard(): Promise<Discard> {
    return parseAnswer("getxattr", discardSchema, (await this.readNote(discardAttribute)) ?? "none");
  }

  noteDiscard(discard: Discard): Promise<void> {
    return this.writeNote(discardAttribute, discard);
  }

  async unlock(): Promise<void> {
    const holder = await this.#holder();
    if (holder?.cookie === this.#work.cluster.handle)
      await this.#lockCommand("break", holder.name, "--lock-cookie", holder.cookie);
  }

  async #holder(): Promise<{ name: string; cookie: string } | undefined> {
    // `lock info` fails for an object that does not exist, and this creates the object without touching its lock.
    await this.#inNamespace("setxattr", lockName, "purpose", "lock");
    const { stdout } = await this.#lockCommand("info", "--format", "json");
    return parseAnswer("lock info", lockSchema, JSON.parse(stdout)).lockers[0];
  }

  #lockCommand(verb: string, ...args: string[]): Promise<RunResult> {
    return this.#inNamespace("lock", verb, lockName, lockName, ...args);
  }

  #inNamespace(...args: string[]): Promise<RunResult> {
    return this.rados("-N", lockNamespace, ...args);
  }
}
