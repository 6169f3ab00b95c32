import { setTimeout as delay } from "node:timers/promises";
import type { Json } from "#ids/json.ts";
import type { CephChild, ChildCallOptions } from "./ceph-child.ts";
import { OnDemandChild } from "./on-demand-child.ts";

/**
 * An urgent command runs on whichever of two `ceph` processes first answers a probe. The spare process gets its probe
 * this much earlier than the regular process. That is enough time for the spare process to answer if it is already
 * connected.
 */
const headStartMs = 100;

/**
 * Runs urgent commands, which are those that blocked clients are waiting for. The regular `ceph` child process may be
 * stuck on a query that only a failed host could answer. Starting a new process for each command would take seconds on
 * a busy host. A spare child therefore runs beside the regular child for as long as urgent commands keep coming.
 */
export class UrgentChild {
  readonly #usual: CephChild;
  readonly #spare: OnDemandChild;

  /** The spare child is stopped after `idleMs` milliseconds without a command. */
  constructor(children: { readonly usual: CephChild; readonly spare: CephChild }, idleMs = 5_000) {
    this.#usual = children.usual;
    this.#spare = new OnDemandChild(children.spare, idleMs);
  }

  /** Runs a command once, on whichever child first answers a probe. Throws the errors of `CephChild.run`. */
  run(command: readonly string[], options: ChildCallOptions): Promise<Json> {
    const end = performance.now() + options.deadlineMs;
    return this.#spare.keepWhile(async () => {
      const child = await this.#answering(options);
      return child.run(command, { ...options, deadlineMs: Math.max(1, end - performance.now()) });
    });
  }

  prepare(keepMs: number, options: ChildCallOptions): Promise<void> {
    return this.#spare.prepare(keepMs, options);
  }

  reconnect(): void {
    this.#spare.child.reconnect();
  }

  stop(): Promise<void> {
    return this.#spare.stop();
  }

  async #answering(options: ChildCallOptions): Promise<CephChild> {
    const chosen = new AbortController();
    const signal = AbortSignal.any([chosen.signal, ...(options.signal ? [options.signal] : [])]);
    const ask = async (child: CephChild, deadlineMs: number): Promise<CephChild> => {
      await child.run(["osd", "stat"], { deadlineMs, signal, answers: true });
      return child;
    };
    const spare = ask(this.#spare.child, options.deadlineMs);
    const usual = delay(headStartMs, undefined, { signal })
      .then(() => ask(this.#usual, Math.max(1, options.deadlineMs - headStartMs)))
      // After answering the probe, the regular child process may have started a queued query that hangs. The regular
      // child is therefore used only if it is idle.
      .then((child) => (child.isIdle ? child : spare));
    try {
      // If both children fail, the spare child's error is thrown, because that child is the newer one.
      return await Promise.any([spare, usual]).catch(() => spare);
    } finally {
      chosen.abort();
    }
  }
}
