import { type ChildProcess, spawn } from "node:child_process";
import { chmod, mkdir, unlink } from "node:fs/promises";
import { isAbsolute, join } from "node:path";
import type { Logger } from "pino";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { type LogLines, quoteLog } from "#health/log-quote.ts";
import type { Handle } from "#ids/ids.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { runProgram } from "#process/run-program.ts";
import { inRuntimeOf } from "#process/runtime.ts";
import { pollUntil } from "#process/wait-until.ts";
import { etcdObstacle, obstacleAdvice, obstacleReason } from "#version/upgrade-path.ts";
import { BoundedLog } from "./bounded-log.ts";
import {
  checkSocketPath,
  clientSocketName,
  defaultTimers,
  type EtcdArguments,
  type EtcdTimers,
  type EtcdVersion,
  etcdArguments,
  parseVersion,
  peerSocketName,
} from "./etcd-arguments.ts";
import { EtcdClient } from "./etcd-client.ts";
import { EtcdDirectory, logFile } from "./etcd-directory.ts";
import { type ExitCause, exitCauseOf, fatalLines } from "./exit-cause.ts";
import { identify } from "./proc-identity.ts";
import { servesPeers } from "./serves-peers.ts";
import { electLoneVoter, sendTimeoutNow } from "./timeout-now.ts";

export interface EtcdProcessOptions extends Pick<EtcdArguments, "forceNewCluster" | "quotaBytes"> {
  /** The absolute path of the private directory for data, sockets and the log. It is created with mode 0700. */
  readonly dir: string;
  readonly name: Handle;
  /** All members of etcd, with or without this one. Used only at the first start. */
  readonly peers: readonly { readonly name: Handle }[];
  /**
   * `new` for the first member of a new cluster, or `existing` for a member that was added as a learner. Used only at
   * the first start.
   */
  readonly mode: "new" | "existing";
  /** The cluster ID, which prevents members of different clusters from communicating. */
  readonly token: string;
  readonly timers?: EtcdTimers;
  /** The delay before a crashed etcd is restarted. It starts at `first` and doubles up to `longest`. */
  readonly restartMs?: { readonly first: number; readonly longest: number };
}

export interface ExitReport {
  readonly cause: ExitCause;
  readonly code: number | null;
  readonly signal: string | null;
  /** The delay until etcd is restarted, or null if it will not be. */
  readonly restartInMs: number | null;
  /** The fatal lines of etcd's log. */
  readonly logLines: LogLines;
}

const defaultRestartMs = { first: 250, longest: 15_000 };
/** If etcd ran for at least this long before it crashed, the delay before its restart returns to the initial value. */
const stableRunMs = 60_000;
const versionDeadlineMs = 10_000;
/** How long `start` waits for etcd to be running. */
const runDeadlineMs = 10_000;
const probeMs = 1000;
/** etcd usually needs less than this to replay its log after a start. */
const replayMs = 1_000;
const bootstrapDeadlineMs = 15_000;
const stopDeadlineMs = 5_000;
const checkMs = 30_000;

/**
 * Runs etcd as a child process. etcd listens only on Unix sockets in a private directory, dies with this process
 * (parent-death signal), and is restarted with increasing delays if it crashes.
 *
 * If etcd's data has disappeared, this class reports the loss instead of starting an empty etcd. The caller can then
 * remove this node from the etcd cluster and add it again as a learner.
 */
export class EtcdProcess {
  readonly clientSocket: string;
  readonly #options: EtcdProcessOptions;
  readonly #log: Logger;
  readonly #file: BoundedLog;
  readonly #directory: EtcdDirectory;
  readonly #listeners = new Set<(report: ExitReport) => void>();
  readonly #restartMs: { readonly first: number; readonly longest: number };
  #version: EtcdVersion | null = null;
  #child: ChildProcess | null = null;
  #exited: Promise<void> = Promise.resolve();
  #spawning: Promise<void> = Promise.resolve();
  #final: ExitReport | null = null;
  #stopping = true;
  #restartTimer: NodeJS.Timeout | null = null;
  readonly #maintenance = new PeriodicTask(() => this.#check());
  #pauseMs: number;

  constructor(options: EtcdProcessOptions, deps: { log: Logger }) {
    if (!isAbsolute(options.dir)) throw new TypeError("the etcd directory must be an absolute path");
    this.#options = options;
    this.#log = deps.log;
    this.#file = new BoundedLog({
      path: join(options.dir, logFile),
      maxBytes: 4 * 1024 * 1024,
    });
    this.#directory = new EtcdDirectory(options.dir);
    this.#restartMs = options.restartMs ?? defaultRestartMs;
    this.#pauseMs = this.#restartMs.first;
    this.clientSocket = join(options.dir, clientSocketName);
  }

  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  /** etcd's version, once started. */
  get version(): string | null {
    return this.#version?.text ?? null;
  }

  /**
   * The path of the Unix socket through which the local etcd reaches the etcd member `name`. If `name` is this node,
   * the result is the socket on which the local etcd listens for its peers.
   */
  peerSocketPath(name: Handle): string {
    return join(this.#options.dir, peerSocketName(name));
  }

  /** @returns a function that removes the listener */
  onExit(listener: (report: ExitReport) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Starts etcd, and resolves when etcd has read its data. etcd answers calls only later, once it knows a Raft leader.
   * If etcd is not running after 10 s, the promise resolves anyway and etcd keeps being restarted. The exception is the
   * first member of a new cluster, for which this method throws unless etcd answers.
   *
   * Throws MISSING_PROGRAM, PATH_TOO_LONG, UPGRADE_BLOCKED if the installed version could damage the data, and
   * STATE_CORRUPT with `data.cause` "data-lost" or "removed" if etcd cannot continue with its data.
   */
  async start(): Promise<void> {
    const { dir, name } = this.#options;
    if (!this.#stopping) throw new Error("etcd has already been started");
    checkSocketPath(this.clientSocket);
    checkSocketPath(this.peerSocketPath(name));
    await mkdir(dir, { recursive: true, mode: 0o700 });
    await chmod(dir, 0o700);
    if (await this.#directory.killProcess()) this.#log.warn("killed an etcd left over from an earlier run");
    const data = await this.#directory.data();
    if (data === "lost")
      throw new MicrocephError("STATE_CORRUPT", "etcd's data directory is gone", {
        data: { cause: "data-lost" },
      });
    await this.#checkVersion();
    const first = this.#options.mode === "new" && data !== "present";
    if (first && data === "unfinished") await this.#directory.setUnfinishedAside();
    this.#stopping = false;
    this.#final = null;
    this.#pauseMs = this.#restartMs.first;
    this.#maintenance.start(checkMs);
    try {
      await this.#spawn();
      await this.#untilRunning();
      await this.#electAlone();
      if (first) await this.#untilBootstrapped();
      else await this.#check();
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** Sends SIGTERM, and SIGKILL after 5 s. Resolves when etcd has exited. Idempotent. */
  async stop(): Promise<void> {
    this.#stopping = true;
    if (this.#restartTimer) clearTimeout(this.#restartTimer);
    void this.#maintenance.stop();
    // Wait for any start of etcd that is in progress, because the new process is not in `#child` until then.
    await this.#spawning.catch(() => undefined);
    const child = this.#child;
    if (!child) return;
    child.kill("SIGTERM");
    const kill = setTimeout(() => child.kill("SIGKILL"), stopDeadlineMs);
    await this.#exited;
    clearTimeout(kill);
    await this.#check();
  }

  /** Makes this etcd, whose member ID is `member`, start a Raft election without waiting for its election timeout. */
  async campaign(member: string): Promise<void> {
    await sendTimeoutNow(this.peerSocketPath(this.#options.name), this.#version?.text ?? "", () => member);
  }

  /** Moves the data aside, so that the next start joins as a new member. etcd must be stopped. */
  async setDataAside(now: Date): Promise<void> {
    if (!this.#stopping) throw new Error("etcd still runs");
    await this.#directory.setDataAside(now);
  }

  /** Reads the version of the installed etcd. Throws UPGRADE_BLOCKED if that version must not open the data. */
  async #checkVersion(): Promise<void> {
    const about = await runProgram("etcd", ["--version"], {
      deadlineMs: versionDeadlineMs,
      ...inRuntimeOf("etcd"),
    });
    const version = parseVersion(about.stdout);
    const hasData = (await this.#directory.data()) === "present";
    const obstacle = hasData ? etcdObstacle(await this.#directory.lastVersion(), version.text) : null;
    if (obstacle !== null) {
      const advice = obstacleAdvice(obstacle).replace(/\.$/, "");
      throw new MicrocephError("UPGRADE_BLOCKED", `${obstacleReason(obstacle)}. ${advice}`);
    }
    this.#version = version;
  }

  #spawn(checks: Promise<void> = Promise.resolve()): Promise<void> {
    this.#spawning = checks.then(() => this.#startProcess());
    return this.#spawning;
  }

  async #startProcess(): Promise<void> {
    const { dir, name } = this.#options;
    const version = this.#version;
    if (!version) throw new Error("the version of etcd is not known yet");
    const args = etcdArguments({ ...this.#options, timers: this.#options.timers ?? defaultTimers }, version);
    // Delete the two sockets on which etcd listens, because a stale socket file would make etcd's bind fail. Leave the
    // sockets that lead to other members, which `PeerSockets` manages.
    for (const path of [this.clientSocket, this.peerSocketPath(name)]) {
      await unlink(path).catch(() => undefined);
    }
    const logStart = await this.#file.size();
    // `stop` may have been called during the awaits above.
    if (this.#stopping) return;
    const startedAt = performance.now();
    const child = await this.#file.withDescriptor((descriptor) =>
      // Node cannot set a parent-death signal. setpriv (util-linux) sets it, and then executes etcd.
      spawn("setpriv", ["--pdeathsig", "KILL", "--", "etcd", ...args], {
        cwd: dir,
        // Use a separate process group, so that Ctrl-C in a terminal reaches only the daemon, which then stops etcd
        // cleanly.
        detached: true,
        stdio: ["ignore", descriptor, descriptor],
        // With GOMAXPROCS=1, Go does not wake additional threads at each heartbeat.
        env: {
          PATH: process.env.PATH ?? "",
          ...inRuntimeOf("etcd").env,
          GOMAXPROCS: "1",
          ...unsupportedArchitecture(version),
        },
      }),
    );
    this.#child = child;
    this.#exited = new Promise((resolve) => {
      child.once("error", (error: NodeJS.ErrnoException) => {
        if (child.pid !== undefined) return;
        this.#log.error({ error: error.message }, "etcd could not be started");
        void this.#onExit(null, error.code ?? null, logStart, startedAt).finally(resolve);
      });
      child.once("exit", (code, signal) => {
        void this.#onExit(code, signal, logStart, startedAt).finally(resolve);
      });
    });
    const identity = child.pid === undefined ? undefined : await identify(child.pid);
    if (identity === undefined) return;
    // etcd is running by now, so a rejection would make the caller start a second etcd on the same data.
    await this.#directory
      .recordProcess(identity)
      .catch((error: unknown) =>
        this.#log.warn({ error: messageOf(error) }, "could not record etcd's process"),
      );
  }

  async #onExit(
    code: number | null,
    signal: string | null,
    logStart: number,
    startedAt: number,
  ): Promise<void> {
    this.#child = null;
    const tail = await this.#file.tail(64 * 1024, logStart).catch(() => "");
    const cause = this.#stopping ? "stopped" : exitCauseOf(tail);
    if (performance.now() - startedAt > stableRunMs) this.#pauseMs = this.#restartMs.first;
    const restartInMs = cause === "crashed" ? this.#pauseMs : null;
    const logLines = fatalLines(tail.split("\n")).split("\n").filter(Boolean).slice(0, 4).map(quoteLog);
    const report: ExitReport = { cause, code, signal, restartInMs, logLines };
    if (cause !== "stopped") {
      this.#log.warn({ cause, code, signal, restartInMs }, "etcd exited unexpectedly");
    }
    if (restartInMs === null) this.#final = report;
    else this.#restartLater(restartInMs);
    for (const listener of this.#listeners) listener(report);
  }

  #restartLater(pauseMs: number): void {
    this.#pauseMs = Math.min(pauseMs * 2, this.#restartMs.longest);
    this.#restartTimer = setTimeout(() => {
      if (this.#stopping) return;
      // A package upgrade or a switch of the runtime may have replaced etcd since the last start.
      this.#spawn(this.#checkVersion()).then(
        () =>
          this.#untilRunning().then(
            () => this.#electAlone(),
            // The listeners of `onExit` report why etcd has ended.
            () => undefined,
          ),
        (error: unknown) => {
          this.#log.error({ error: messageOf(error) }, "etcd could not be restarted");
          if (!this.#stopping) this.#restartLater(this.#pauseMs);
        },
      );
    }, pauseMs);
    this.#restartTimer.unref();
  }

  /**
   * Periodic maintenance. Rotates etcd's log, and updates the marker file that records that etcd has data and which
   * version of etcd uses the data. The marker lets a later start detect that the data was lost.
   */
  async #check(): Promise<void> {
    try {
      await this.#file.bound();
      const data = await this.#directory.data();
      const joined = this.#options.mode === "existing" && data === "unfinished";
      if (joined || data === "present") await this.#directory.recordStarted(this.#version?.text ?? "");
    } catch (error) {
      this.#log.warn({ error: messageOf(error) }, "etcd maintenance failed");
    }
  }

  /**
   * Waits until the first etcd member of a new cluster answers, which shows that its first Raft entry is on disk. If
   * the daemon stops before that, the next start discards etcd's data.
   */
  async #untilBootstrapped(): Promise<void> {
    const status = await new EtcdClient({ socketPath: this.clientSocket }).status({
      deadlineMs: bootstrapDeadlineMs,
    });
    if (status.leader === "0") throw new MicrocephError("NOT_READY", "the new etcd did not elect a leader");
    await this.#directory.recordStarted(this.#version?.text ?? "");
  }

  /** etcd ignores the request while it replays its log, so the request is sent again a moment later. */
  async #electAlone(): Promise<void> {
    await this.#requestLoneElection();
    setTimeout(() => {
      if (!this.#stopping) void this.#requestLoneElection();
    }, replayMs).unref();
  }

  async #requestLoneElection(): Promise<void> {
    const socket = this.peerSocketPath(this.#options.name);
    await electLoneVoter(socket, this.#version?.text ?? "").catch((error: unknown) =>
      this.#log.debug(
        { error: messageOf(error) },
        "could not speed up etcd's first election; etcd elects a leader after its normal timeout",
      ),
    );
  }

  async #untilRunning(): Promise<void> {
    const check = async (): Promise<true | undefined> => {
      const final = this.#final;
      if (final) {
        const cause = final.cause === "removed" ? "removed" : "data-lost";
        throw unusableEtcd(cause, final.logLines);
      }
      return (await servesPeers(this.peerSocketPath(this.#options.name), probeMs)) || undefined;
    };
    const isRunning = await pollUntil(check, { deadlineMs: runDeadlineMs, intervalMs: 20 });
    if (!isRunning) this.#log.warn("etcd is not running yet");
  }
}

export function unusableEtcd(cause: "data-lost" | "removed", logLines: LogLines): MicrocephError {
  const what = cause === "removed" ? "was removed from its cluster" : "cannot use its data";
  return new MicrocephError("STATE_CORRUPT", `etcd ${what}`, { data: { cause, logLines } });
}

/** Without this variable, etcd refuses to run on riscv64, and Debian 12's etcd 3.4 also on arm64. */
function unsupportedArchitecture(version: EtcdVersion): Record<string, string> {
  const isUnsupported = process.arch === "riscv64" || (process.arch === "arm64" && version.minor < 5);
  return isUnsupported ? { ETCD_UNSUPPORTED_ARCH: process.arch } : {};
}
