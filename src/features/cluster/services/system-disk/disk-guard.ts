import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import type { Logger } from "pino";
import { z } from "zod";
import type { ProcessRecord } from "#ceph/runner/processes.ts";
import { jsonIn } from "#ids/json.ts";
import { activeRuntime } from "#process/runtime.ts";
import { taskCommand } from "#python/task.ts";
import { reportPort } from "./fault-report.ts";

/** Other hosts, of which at least `needed` must be fit. */
export interface Successors {
  readonly addresses: readonly string[];
  readonly needed: number;
}

export interface GuardedRole {
  /** The supervisors that are paused during a fault. Their programs are killed. */
  readonly supervisors: readonly ProcessRecord[];
  /** The role is given up only if each of these groups has enough fit hosts. */
  readonly successors: readonly Successors[];
}

/** What the guard must know in advance, because it can read no file once the disk has failed. */
export interface GuardPlan {
  readonly roles: Readonly<Record<"microcephd" | "mon" | "mgr" | "mds", GuardedRole>> & {
    /** Absent if this node cannot hold the virtual IP. */
    readonly virtualIp?: GuardedRole & { readonly address: string };
  };
}

const guardMessage = z.object({
  progress: z.object({ notLocked: z.string(), flushMs: z.number(), stepAside: z.boolean() }).partial(),
});

/** The process that watches the disk of the state directory (`host/disk_guard.py`). It can outlive microcephd. */
export class DiskGuard {
  readonly #directory: string;
  readonly #log: Logger;
  readonly #onFailure: () => void;
  readonly #onSlow: (flushMs: number | null) => void;
  #process: ChildProcessWithoutNullStreams | null = null;
  /** The runtime whose Python runs the guard. */
  #runtime = "";
  #sentPlan = "";

  /**
   * @param onFailure is called repeatedly while the disk accepts no writes and the other voters can go on
   * @param onSlow is called when the disk becomes slow, and with null when it is no longer known to be slow
   */
  constructor(
    directory: string,
    log: Logger,
    onFailure: () => void,
    onSlow: (flushMs: number | null) => void,
  ) {
    this.#directory = directory;
    this.#log = log;
    this.#onFailure = onFailure;
    this.#onSlow = onSlow;
  }

  /**
   * Starts the guard if it is not running, and sends it the plan. A new guard replaces any guard that an earlier
   * microcephd process has left running.
   */
  apply(plan: GuardPlan): void {
    // A former runtime is deleted only if no process uses it.
    if (this.#runtime !== activeRuntime()) this.release();
    this.#process ??= this.#start();
    const text = `${JSON.stringify(plan)}\n`;
    if (text !== this.#sentPlan) this.#process.stdin.write(text);
    this.#sentPlan = text;
  }

  /** The guard then exits as soon as it is no longer needed. */
  release(): void {
    const child = this.#process;
    this.#process = null;
    for (const stream of child?.stdio ?? []) stream?.destroy();
    if (child !== null) this.#onSlow(null);
  }

  #start(): ChildProcessWithoutNullStreams {
    // AppArmor lets microcephd start only certain programs outside of its profile.
    const child = spawn("setpriv", ["--", ...taskCommand("host.disk_guard:watch")], {
      cwd: "/",
      detached: true,
      stdio: ["pipe", "pipe", "pipe", "pipe"],
    });
    this.#runtime = activeRuntime();
    this.#sentPlan = "";
    let error = "";
    child.on("error", ({ message }) => {
      error = message;
    });
    child.stderr.on("data", (part: Buffer) => {
      error = `${error}${part}`.slice(-2000);
    });
    child.stdin.on("error", () => undefined);
    child.stdin.write(`${JSON.stringify({ directory: this.#directory, port: reportPort })}\n`);
    const messages = createInterface({ input: child.stdio[3] as Readable }).on("error", () => undefined);
    messages.on("line", (line) => {
      const { notLocked, flushMs, stepAside } = guardMessage.safeParse(jsonIn(line)).data?.progress ?? {};
      if (notLocked !== undefined)
        this.#log.warn(
          { error: notLocked },
          "could not lock the guard of the system disk into memory, so it may fail with the disk",
        );
      if (flushMs !== undefined) this.#onSlow(flushMs || null);
      if (stepAside) this.#onFailure();
    });
    child.on("close", () => {
      if (this.#process !== child) return;
      this.#process = null;
      this.#onSlow(null);
      this.#log.warn({ error }, "the process that watches the system disk has exited, and will be restarted");
    });
    child.unref();
    return child;
  }
}
