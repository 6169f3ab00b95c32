import { setTimeout as delay } from "node:timers/promises";
import type { Json } from "../../ids/json.ts";
import type { CephChild, ChildCallOptions } from "./ceph-child.ts";

/** Milliseconds in which a spare child that is connected has answered. */
const headStartMs = 100;

/**
 * Commands that clients wait for. The usual child may wait for an answer that only a dead host could give, and a
 * process for each command takes seconds on a busy host: so a spare child runs beside it, for as long as they come.
 */
export class UrgentChild {
  readonly #usual: CephChild;
  readonly #spare: CephChild;
  readonly #idleMs: number;
  #calls = 0;
  #idle: NodeJS.Timeout | undefined;

  /** `idleMs`: milliseconds without a command after which the spare child ends. */
  constructor(children: { readonly usual: CephChild; readonly spare: CephChild }, idleMs = 5_000) {
    this.#usual = children.usual;
    this.#spare = children.spare;
    this.#idleMs = idleMs;
  }

  /** Run a command once, by whichever child answers first. Throws as `CephChild.run`. */
  async run(command: readonly string[], options: ChildCallOptions): Promise<Json> {
    const end = performance.now() + options.deadlineMs;
    clearTimeout(this.#idle);
    this.#calls += 1;
    try {
      const child = await this.#answering(options);
      return await child.run(command, { ...options, deadlineMs: Math.max(1, end - performance.now()) });
    } finally {
      this.#calls -= 1;
      if (this.#calls === 0) this.#idle = setTimeout(() => this.reconnect(), this.#idleMs).unref();
    }
  }

  reconnect(): void {
    this.#spare.reconnect();
  }

  stop(): Promise<void> {
    clearTimeout(this.#idle);
    return this.#spare.stop();
  }

  async #answering(options: ChildCallOptions): Promise<CephChild> {
    const chosen = new AbortController();
    const signal = AbortSignal.any([chosen.signal, ...(options.signal ? [options.signal] : [])]);
    const ask = async (child: CephChild, deadlineMs: number): Promise<CephChild> => {
      await child.run(["osd", "stat"], { deadlineMs, signal, answers: true });
      return child;
    };
    const spare = ask(this.#spare, options.deadlineMs);
    const usual = delay(headStartMs, undefined, { signal })
      .then(() => ask(this.#usual, Math.max(1, options.deadlineMs - headStartMs)))
      // It may have gone on to a question that hangs.
      .then((child) => (child.isIdle ? child : spare));
    try {
      // When both fail, the newer one says why.
      return await Promise.any([spare, usual]).catch(() => spare);
    } finally {
      chosen.abort();
    }
  }
}
