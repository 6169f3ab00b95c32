import { setImmediate as nextTurn } from "node:timers/promises";
import type { Logger } from "pino";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type Json, jsonIn } from "#ids/json.ts";
import { activeRuntime } from "#process/runtime.ts";
import {
  checkArguments,
  parseOutput,
  quoteArguments,
  type Refusal,
  refusalIn,
  refusedError,
} from "./arguments.ts";
import { CephProcess, type WaitEnd } from "./ceph-process.ts";
import type { PrestartedCeph } from "./prestarted-ceph.ts";

export interface CephChildOptions {
  /** The command line of a `ceph` process that reads commands from its standard input and replies in JSON. */
  readonly argv: readonly [string, ...string[]];
  /** The maximum size of one reply, in bytes; default 64 MiB. */
  readonly maxBytes?: number;
  /** How long a query may stay unanswered before the `ceph` child process is killed, in milliseconds; default 8 s. */
  readonly answerMs?: number;
  /** Supplies a `ceph` process that was started in advance, if such a process is waiting. */
  readonly ahead?: PrestartedCeph;
}

export interface ChildCallOptions {
  /** The timeout in milliseconds, including the time in the queue. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal;
  /**
   * True for a query, which always prints JSON when it succeeds. Other commands may print nothing, so each of them is
   * followed by a second command (`sentinel`) whose reply marks the end of the output. A query needs no second command,
   * and is therefore twice as fast.
   */
  readonly answers?: boolean;
}

interface Call {
  readonly words: readonly string[];
  readonly deadlineAt: number;
  readonly signal: AbortSignal | undefined;
  readonly answers: boolean;
  leaveQueue: () => void;
  readonly resolve: (value: Json) => void;
  readonly reject: (error: MicrocephError) => void;
}

interface Outcome {
  readonly text: string;
  readonly refusal: Refusal | undefined;
}

/**
 * `connectMs` is how long the `ceph` child process may take to start and connect. `answerMs` is how long the child may
 * take to answer a query. A call with a shorter deadline can time out without killing the child. If every timeout
 * killed the child, no child would ever finish connecting on a slow machine. However, the child is always killed when a
 * command that changes the cluster times out, so that the command cannot take effect later.
 */
const connectMs = 60_000;
const answerMs = 8_000;

/** The maximum size of one reply. */
export const maxReplyBytes = 64 * 1024 * 1024;

/**
 * The command that is sent after every command that may print nothing. The sentinel's reply has a known shape, and so
 * marks the end of the previous command's output.
 */
const sentinel = "osd stat";

/**
 * One long-lived `ceph -f json` child process that receives commands on its standard input, one at a time. A command
 * takes about 30 ms this way. In a process of its own, a command takes 160 ms plus the start of Python. Commands that
 * change the cluster overtake queued queries.
 * The child starts on first use. A command that waits for a quorum can be interrupted only by killing the child. The
 * child is therefore killed and restarted when a command that changes the cluster passes its deadline, or when a query
 * stays unanswered for a long time.
 */
export class CephChild {
  readonly #options: CephChildOptions;
  readonly #log: Logger;
  #queue: Call[] = [];
  #working: Promise<void> | undefined;
  #process: CephProcess | undefined;
  /**
   * The output that the child must still print before it can take another command, and the deadline for that
   * output.
   */
  #pendingOutput: { readonly findOutput: () => unknown; readonly by: number } | null = null;
  #stopped = false;

  constructor(options: CephChildOptions, deps: { readonly log: Logger }) {
    this.#options = options;
    this.#log = deps.log;
  }

  /** Kills the child. Running and queued calls throw CANCELLED. */
  async stop(): Promise<void> {
    this.#stopped = true;
    for (const call of this.#queue.splice(0)) {
      call.leaveQueue();
      call.reject(stoppingError());
    }
    this.#process?.kill();
    await this.#working;
  }

  /** Whether a new command would start at once. */
  get isIdle(): boolean {
    return this.#working === undefined;
  }

  /** Kills the child, so that the next child reads ceph.conf again. A running call fails as unanswered. */
  reconnect(): void {
    this.#process?.kill();
  }

  /**
   * Runs one command. Throws:
   * - CEPH_UNREACHABLE if no monitor answers. The command was not run.
   * - CEPH_REFUSED, with `data.errno`.
   * - DEADLINE_EXCEEDED. If `data.begun` is true, the command may have taken effect, so read the state again.
   * - CANCELLED or USAGE.
   */
  run(command: readonly string[], options: ChildCallOptions): Promise<Json> {
    return new Promise((resolve, reject) => {
      checkArguments(command);
      if (this.#stopped) throw stoppingError();
      const call: Call = {
        words: command,
        deadlineAt: performance.now() + options.deadlineMs,
        signal: options.signal,
        answers: options.answers ?? false,
        leaveQueue: () => undefined,
        resolve,
        reject,
      };
      this.#enter(call, options.deadlineMs);
      this.#working ??= this.#work();
    });
  }

  /** Queues a call. Its deadline and its signal already apply while it is in the queue. */
  #enter(call: Call, deadlineMs: number): void {
    const giveUp = (): void => {
      call.leaveQueue();
      this.#queue = this.#queue.filter((each) => each !== call);
      call.reject(endError(call, call.signal?.aborted ? "aborted" : "late", false));
    };
    const timer = setTimeout(giveUp, deadlineMs);
    call.signal?.addEventListener("abort", giveUp, { once: true });
    call.leaveQueue = (): void => {
      clearTimeout(timer);
      call.signal?.removeEventListener("abort", giveUp);
    };
    // A command that changes the cluster is queued before all queries, because such a command executes a decision and
    // must finish by its deadline.
    const first = call.answers ? -1 : this.#queue.findIndex(({ answers }) => answers);
    this.#queue.splice(first < 0 ? this.#queue.length : first, 0, call);
    if (call.signal?.aborted) giveUp();
  }

  async #work(): Promise<void> {
    // Yield first, so that the caller assigns `#working` before this loop can clear it.
    await nextTurn();
    for (;;) {
      const call = this.#queue.shift();
      if (!call) {
        // This must happen in the same turn as the check of the queue. Otherwise a call that arrives in between
        // would wait forever.
        this.#working = undefined;
        return;
      }
      call.leaveQueue();
      // Identical queries that are already queued share this call's reply. The reply is not stale for them, because the
      // command is sent only after they were queued.
      const line = quoteArguments(call.words);
      const twins = call.answers
        ? this.#queue.filter(({ answers, words }) => answers && quoteArguments(words) === line)
        : [];
      try {
        const value = await this.#execute(call);
        call.resolve(value);
        for (const twin of twins.filter((each) => this.#queue.includes(each))) {
          this.#queue = this.#queue.filter((each) => each !== twin);
          twin.leaveQueue();
          twin.resolve(value);
        }
      } catch (error) {
        const known =
          error instanceof MicrocephError
            ? error
            : new MicrocephError("INTERNAL", "a Ceph command failed", { cause: error });
        call.reject(known);
        if (known.code !== "CEPH_UNREACHABLE") continue;
        // The queued calls fail too, because they would wait for the same monitors.
        for (const waiting of this.#queue.splice(0)) {
          waiting.leaveQueue();
          waiting.reject(known);
        }
      }
    }
  }

  async #execute(call: Call): Promise<Json> {
    // A former runtime is deleted only if no process uses it.
    if (this.#process?.runtime !== activeRuntime()) this.#process?.kill();
    const fresh = this.#process === undefined || this.#process.ended !== null;
    let outcome = await this.#exchange(call);
    if (outcome.refusal?.message === "invalid command" && !fresh) {
      // The child loaded the list of valid commands when it connected. A manager that started later may have added this
      // command, so retry with a new child.
      this.#process?.kill();
      outcome = await this.#exchange(call);
    }
    if (outcome.refusal) throw refusedError(call.words, outcome.refusal);
    return parseOutput(outcome.text);
  }

  async #exchange(call: Call): Promise<Outcome> {
    const process = await this.#ready(call);
    process.clear();
    const line = quoteArguments(call.words);
    if (call.answers || line === sentinel) {
      process.write(`${line}\n`);
      const findOutput = (): Outcome | undefined => answeredIn(process);
      this.#pendingOutput = { findOutput, by: performance.now() + (this.#options.answerMs ?? answerMs) };
      const outcome = await this.#until(process, call, true, findOutput);
      this.#pendingOutput = null;
      return outcome;
    }
    process.write(`${line}\n${sentinel}\n`);
    const text = await this.#until(process, call, true, () =>
      isSentinelAnswer(process.lines.at(-1)) ? process.lines.slice(0, -1).join("\n") : undefined,
    );
    // The child wrote any error message before the sentinel's reply, but the message arrives through another pipe.
    // Yield to the event loop, so that both pipes are read.
    await nextTurn();
    await nextTurn();
    return { text, refusal: refusalIn(process.stderr) };
  }

  /**
   * Returns the child process once it is ready for a command, which is when it has printed all pending output. If this
   * method throws, the call's command was not run.
   */
  async #ready(call: Call): Promise<CephProcess> {
    const process = this.#process?.ended === null ? this.#process : this.#start();
    if (this.#pendingOutput === null) return process;
    const { findOutput, by } = this.#pendingOutput;
    const waited = await process.until(findOutput, Math.min(by, call.deadlineAt), call.signal);
    if ("found" in waited) {
      this.#pendingOutput = null;
      return process;
    }
    if (waited.end === "late" && performance.now() < call.deadlineAt) {
      // The pending output is overdue, but this call still has time to start a new child.
      process.kill();
      return this.#ready(call);
    }
    throw this.#abandon(process, call, false, waited.end);
  }

  #start(): CephProcess {
    const { argv, maxBytes = maxReplyBytes, ahead } = this.#options;
    const process = ahead?.take(argv) ?? new CephProcess(argv, maxBytes);
    this.#process = process;
    this.#pendingOutput = {
      findOutput: () => process.lines.find(isSentinelAnswer),
      by: performance.now() + connectMs,
    };
    this.#log.debug({ pid: process.pid }, "started a `ceph` process to run commands");
    process.write(`${sentinel}\n`);
    return process;
  }

  /** Waits for the child's output. `begun` is true if the command has been written to the child. */
  async #until<T>(
    process: CephProcess,
    call: Call,
    begun: boolean,
    findOutput: () => T | undefined,
  ): Promise<T> {
    const waited = await process.until(findOutput, call.deadlineAt, call.signal);
    if ("found" in waited) return waited.found;
    throw this.#abandon(process, call, begun, waited.end);
  }

  /**
   * Returns the error for a call that ends without a reply. Also kills the child process, unless the child is still
   * connecting or answering a query and has time left to do so (see `#pendingOutput`).
   */
  #abandon(process: CephProcess, call: Call, begun: boolean, end: WaitEnd): MicrocephError {
    const { ended } = process;
    const isAwaited = end !== "ended" && performance.now() < (this.#pendingOutput?.by ?? 0);
    if (!isAwaited || this.#stopped) process.kill();
    if (this.#stopped) return stoppingError();
    if (end !== "ended" || begun) return endError(call, end, begun);
    if (/ENOENT$|failed to execute .*No such file/.test(`${process.stderr.trim()}${ended}`)) {
      return new MicrocephError("MISSING_PROGRAM", "the program ceph is not installed");
    }
    const command = process.stderr.trim().split("\n").slice(-2).join("; ").slice(0, 500);
    return new MicrocephError("CEPH_UNREACHABLE", `the monitors do not answer: ${command || ended}`);
  }
}

/** The complete reply to a query, which is JSON or an error; undefined while the reply is incomplete. */
function answeredIn(process: CephProcess): Outcome | undefined {
  const refusal = refusalIn(process.stderr);
  if (refusal && process.stderr.endsWith("\n")) return { text: "", refusal };
  const text = process.lines.join("\n");
  return jsonIn(text) === undefined ? undefined : { text, refusal: undefined };
}

function stoppingError(): MicrocephError {
  return new MicrocephError("CANCELLED", "the daemon is stopping");
}

function endError(call: Call, end: WaitEnd, begun: boolean): MicrocephError {
  const command = call.words.slice(0, 3).join(" ");
  const outcome = begun ? "the command may or may not have taken effect" : "the command was not started";
  const data = { command, begun };
  if (end === "aborted") {
    return new MicrocephError("CANCELLED", `\`ceph ${command}\` was cancelled; ${outcome}`, { data });
  }
  return new MicrocephError("DEADLINE_EXCEEDED", `\`ceph ${command}\` timed out; ${outcome}`, {
    data,
  });
}

function isSentinelAnswer(line: string | undefined): boolean {
  if (!line?.startsWith('{"epoch":') || !line.includes('"num_up_osds"')) return false;
  const value = jsonIn(line);
  return typeof value === "object" && value !== null && "num_osds" in value;
}
