import { readFile } from "node:fs/promises";
import type { Logger } from "pino";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";
import type { Json } from "#ids/json.ts";
import type { runProgram } from "#process/run-program.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import {
  checkArguments,
  evictionForChild,
  needsManager,
  needsMetadataServer,
  needsOwnProcess,
  parseOutput,
  refusalIn,
  refusedError,
} from "./arguments.ts";
import { CephChild, type ChildCallOptions, maxReplyBytes } from "./ceph-child.ts";
import type { CallOptions } from "./commands.ts";
import { OnDemandChild } from "./on-demand-child.ts";
import type { PrestartedCeph } from "./prestarted-ceph.ts";
import { UrgentChild } from "./urgent-child.ts";

export interface CephClientOptions {
  readonly paths: CephPaths;
  /** Seconds to wait for the first answer of a monitor; default 5. */
  readonly connectTimeoutSeconds?: number;
}

export interface CephClientDeps {
  readonly log: Logger;
  /** Runs a program until it exits. Outside tests, this is `runProgram`. */
  readonly run: typeof runProgram;
  /** Supplies a prestarted `ceph` process, if there is one. */
  readonly ahead?: PrestartedCeph;
}

const defaultDeadlineMs = 10_000;
const idleMs = 10_000;
/** How long the processes of `prepareUrgent` wait for their commands. */
const preparedMs = 20_000;
/** The timeout for a command in its own `ceph` process. The start alone takes 15 seconds on a slow machine. */
export const processDeadlineMs = 60_000;

/**
 * Sends commands to Ceph. Most use one long-lived `ceph` process. A command that needs files or may take long
 * gets its own process.
 */
export class CephRunner {
  readonly #paths: CephPaths;
  readonly #arguments: readonly string[];
  readonly #run: typeof runProgram;
  readonly #child: CephChild;
  readonly #urgent: UrgentChild;
  /** Commands that wait for a metadata server must not delay the commands that repair or replace that server. */
  readonly #volumes: OnDemandChild;
  /** Runs the manager's commands while they time out. In the main process, they would make the monitors seem silent. */
  readonly #silentManager: OnDemandChild;
  #isManagerSilent = false;
  /** Used only after `prepareUrgent`. After a failure, each eviction has its own process, because any of them may hang. */
  readonly #evictions: OnDemandChild;
  #preparedUntil = Number.NEGATIVE_INFINITY;

  constructor(options: CephClientOptions, deps: CephClientDeps) {
    this.#paths = options.paths;
    this.#run = deps.run;
    this.#arguments = cephArguments(options);
    const { log, ahead } = deps;
    const argv = childArgv(this.#arguments);
    this.#child = new CephChild({ argv, ...(ahead === undefined ? {} : { ahead }) }, { log });
    this.#urgent = new UrgentChild({ usual: this.#child, spare: new CephChild({ argv }, { log }) });
    this.#volumes = new OnDemandChild(new CephChild({ argv }, { log }), idleMs);
    this.#silentManager = new OnDemandChild(new CephChild({ argv }, { log }), idleMs);
    this.#evictions = new OnDemandChild(new CephChild({ argv }, { log }), 0);
  }

  async stop(): Promise<void> {
    await Promise.all([
      this.#child.stop(),
      this.#urgent.stop(),
      this.#volumes.stop(),
      this.#silentManager.stop(),
      this.#evictions.stop(),
    ]);
  }

  reconnect(): void {
    this.#child.reconnect();
    this.#urgent.reconnect();
    this.#volumes.child.reconnect();
    this.#silentManager.child.reconnect();
    this.#evictions.child.reconnect();
  }

  async prepareUrgent(options: CallOptions = {}): Promise<void> {
    const call = { ...options, deadlineMs: options.deadlineMs ?? defaultDeadlineMs };
    this.#preparedUntil = performance.now() + preparedMs;
    await Promise.all([this.#urgent, this.#evictions].map((child) => child.prepare(preparedMs, call)));
  }

  /** Runs a query, which is a command that always prints JSON. */
  read(command: readonly string[], options: CallOptions = {}): Promise<Json> {
    const deadlineMs = options.deadlineMs ?? defaultDeadlineMs;
    return this.#childFor(command, options).run(command, { ...options, deadlineMs, answers: true });
  }

  run(command: readonly string[], options: CallOptions = {}): Promise<Json> {
    const eviction = performance.now() < this.#preparedUntil ? evictionForChild(command) : null;
    if (eviction !== null) return this.#evict(eviction, options);
    if (needsOwnProcess(command)) return this.once(command, options);
    return this.#childFor(command, options).run(command, {
      ...options,
      deadlineMs: options.deadlineMs ?? defaultDeadlineMs,
    });
  }

  async #evict(command: readonly string[], options: CallOptions): Promise<Json> {
    try {
      return await this.#evictions.run(command, {
        ...options,
        deadlineMs: options.deadlineMs ?? processDeadlineMs,
      });
    } catch (error) {
      // The caller's next attempt uses `ceph tell`, which does not depend on sitecustomize.py.
      this.#preparedUntil = Number.NEGATIVE_INFINITY;
      throw error;
    }
  }

  #childFor(command: readonly string[], { urgent = false }: CallOptions): Pick<CephChild, "run"> {
    if (needsMetadataServer(command)) return this.#volumes;
    if (urgent) return this.#urgent;
    return needsManager(command) ? { run: (...call) => this.#askManager(...call) } : this.#child;
  }

  async #askManager(command: readonly string[], options: ChildCallOptions): Promise<Json> {
    try {
      const answer = await (this.#isManagerSilent ? this.#silentManager : this.#child).run(command, options);
      this.#isManagerSilent = false;
      return answer;
    } catch (error) {
      if (isMicrocephError(error, "DEADLINE_EXCEEDED") && error.data.begun === true)
        this.#isManagerSilent = true;
      throw error;
    }
  }

  /** Runs a command that writes to a file (`-o`), and returns the file's content. */
  binary(command: readonly string[], options?: CallOptions): Promise<Uint8Array> {
    return withTemporaryFile(this.#paths.run, null, async (path) => {
      await this.once(command, options, { args: ["-o", path] });
      return readFile(path);
    });
  }

  /** Runs one command in its own process. Commands with input or output files need this. */
  async once(
    command: readonly string[],
    options: CallOptions = {},
    how: {
      readonly args?: readonly string[];
      /**
       * The text for the standard input. It is not written to a file, because the file would remain if this
       * daemon is killed.
       */
      readonly input?: string;
      readonly secrets?: readonly string[];
      /** Return the output as text, even if it could be parsed as JSON. */
      readonly asText?: boolean;
    } = {},
  ): Promise<Json> {
    checkArguments(command);
    try {
      const args = [...this.#arguments, ...(how.args ?? []), ...command];
      // A `ceph` process that reads input must die when microcephd dies. Otherwise it would see the input end early,
      // and would treat the truncated input as complete.
      const [program, all] =
        how.input === undefined
          ? (["ceph", args] as const)
          : (["setpriv", ["--pdeathsig", "KILL", "ceph", ...args]] as const);
      const result = await this.#run(program, all, {
        deadlineMs: options.deadlineMs ?? processDeadlineMs,
        ...(how.input === undefined ? {} : { input: how.input }),
        ...(options.signal ? { signal: options.signal } : {}),
        ...(how.secrets ? { secrets: how.secrets } : {}),
      });
      return how.asText ? result.stdout.trim() || null : parseOutput(result.stdout);
    } catch (error) {
      if (!isMicrocephError(error, "PROGRAM_FAILED")) throw error;
      const stderr = String(error.data.stderr ?? "");
      const refusal = refusalIn(stderr);
      if (refusal) throw refusedError(command, refusal);
      throw new MicrocephError(
        "CEPH_UNREACHABLE",
        `the monitors do not answer: ${stderr.trim().split("\n").slice(-2).join("; ").slice(0, 500)}`,
        { cause: error },
      );
    }
  }
}

/**
 * Prestarts the `ceph` process for a client that will be created with these options. The process waits for
 * `keepMs` milliseconds.
 */
export function prestartCeph(ahead: PrestartedCeph, options: CephClientOptions, keepMs: number): void {
  ahead.start(childArgv(cephArguments(options)), { maxBytes: maxReplyBytes, keepMs });
}

function cephArguments({ paths, connectTimeoutSeconds = 5 }: CephClientOptions): readonly string[] {
  return [
    ...["-c", paths.cephConf, "--name", "client.admin"],
    ...["-f", "json", "--connect-timeout", String(connectTimeoutSeconds)],
    // The child gets no admin socket, because a killed child would leave the socket file behind.
    "--admin_socket=",
  ];
}

/**
 * `setpriv --pdeathsig` kills `ceph` when microcephd dies. Otherwise a `ceph` process that waits for a quorum would
 * outlive microcephd.
 */
function childArgv(args: readonly string[]): readonly [string, ...string[]] {
  return ["setpriv", "--pdeathsig", "KILL", "ceph", ...args];
}
