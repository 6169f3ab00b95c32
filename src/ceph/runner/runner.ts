import type { z } from "zod";
import type { DeepReadonly } from "#ids/json.ts";
import type { accountSchema } from "./account.ts";

/**
 * The files that remain owned by root in a home directory to which the daemon can write. The daemon cannot replace or
 * delete these files.
 */
export interface StoreFiles {
  /** The names of the files that the daemon can only read. */
  readonly rootFiles: readonly string[];
  /** The names of the files that the daemon can read and write. */
  readonly sharedFiles: readonly string[];
}

/** The unprivileged user of a unit and what that user needs. drop-privileges.sh applies it before every start. */
export type Account = DeepReadonly<z.infer<typeof accountSchema>>;

/** What a unit runs. Two specs are equal if they have the same `specHash`. */
export interface UnitSpec {
  /** Program (found through PATH of `env`) and its arguments. */
  readonly argv: readonly [string, ...string[]];
  /**
   * Extra arguments for every start. They are ignored when specs are compared, so a change takes effect only when the
   * unit is next started or restarted.
   */
  readonly extraArgs?: readonly string[];
  /**
   * A command that gets the program and its arguments as further arguments, and ends by executing them. It is ignored
   * when specs are compared.
   */
  readonly wrapper?: readonly string[];
  /** Extra arguments for a start after a crash or a reboot. They are ignored when specs are compared. */
  readonly afterOutage?: readonly string[];
  /** The whole environment of the program; nothing is inherited. Default: PATH and LANG. */
  readonly env?: Readonly<Record<string, string>>;
  /**
   * The runtime (Ceph installation) that `argv` and `env` refer to, if any. By default the unit uses the runtime that
   * is active when its supervisor starts, and keeps that runtime when the program crashes and restarts. This field is
   * ignored when specs are compared.
   */
  readonly runtime?: string;
  /**
   * The user that the program runs as; default root. This field is ignored when specs are compared, so a running
   * program changes its user only when the unit is next started or restarted.
   */
  readonly account?: Account;
  /** Working directory; default `/`. */
  readonly cwd?: string;
  /** Seconds between TERM and KILL when the unit is stopped; default 20. */
  readonly stopSeconds?: number;
}

/**
 * - `running`: the program is running.
 * - `waiting`: the program has exited, and is restarted after the back-off.
 * - `stopping`, `stopped`: a stop was requested.
 * - `starting`: the supervisor has not started the program yet, or waits for a process from an earlier
 *   supervisor.
 * - `unsupervised`: the supervisor has exited unexpectedly. The next `ensure` restarts it.
 */
export type UnitState = "starting" | "running" | "waiting" | "stopping" | "stopped" | "unsupervised";

export interface UnitStatus {
  readonly unit: string;
  readonly state: UnitState;
  /** Process id of the program; null when it does not run. */
  readonly pid: number | null;
  readonly supervisorPid: number | null;
  /** How often the program was started again by this supervisor. */
  readonly restarts: number;
  /** Exit status of the last ended run: 0 to 255, 128 + signal number when killed; null before the first end. */
  readonly lastExit: number | null;
  /** Why the unit is in this state, one line. */
  readonly reason: string;
  /** The time of the last change, in milliseconds since the epoch. */
  readonly since: number;
}

export interface EnsureResult {
  /**
   * - `unchanged`: the unit already runs with this spec. It is adopted if an earlier microcephd started it.
   * - `started`: the unit was not running.
   * - `differs`: the unit runs with another spec, and was left running.
   * - `restarted`: the unit ran with another spec, and now runs with this spec.
   */
  readonly action: "unchanged" | "started" | "differs" | "restarted";
  readonly status: UnitStatus;
}

/** Runs long-lived programs that outlive microcephd. Each program is an independent unit. */
export interface Runner {
  open(): Promise<void>;
  /** Releases the runner's watchers and timers. The units keep running. */
  close(): Promise<void>;
  /** Make the unit run with this spec. Idempotent, and safe to repeat after a crash at any step. */
  ensure(
    unit: string,
    spec: UnitSpec,
    options?: { readonly restartIfChanged?: boolean },
  ): Promise<EnsureResult>;
  /**
   * Stops the program (TERM, then KILL) and its supervisor. With `removeAlso`, the unit is also deleted. Idempotent.
   */
  stop(unit: string, options?: { readonly removeAlso?: boolean }): Promise<void>;
  /** Restart the program of a unit with its present spec. Throws NOT_FOUND for an unknown unit. */
  restart(unit: string): Promise<UnitStatus>;
  /**
   * Stops a unit. Attempts to start the unit then throw NOT_READY, until `resume` is called or microcephd restarts.
   * Idempotent.
   */
  suspend(unit: string): Promise<void>;
  /** End all suspensions, and start the units that were running before them. */
  resume(): Promise<void>;
  status(unit: string): Promise<UnitStatus | undefined>;
  /** All units known on disk, sorted by name. */
  list(): Promise<UnitStatus[]>;
  /**
   * Calls the listener with each changed status, and returns a function that unsubscribes. The status may already be
   * outdated, so read the status again before acting.
   */
  onChange(listener: (status: UnitStatus) => void): () => void;
}
