import { setTimeout as pause } from "node:timers/promises";
import type { Json } from "#ids/json.ts";
import type { AdminRequest } from "../../command/admin-socket.ts";

/**
 * A crash of microcephd cannot leave this Ceph option shortened permanently. The option is also listed in
 * `buildTimers`, and microcephd resets all of those options after each start.
 */
const option = "paxos_propose_interval";
const shortSeconds = "0.1";

/**
 * Shortens the time for which this node's monitor gathers changes before it commits a map, which is one second by
 * default. This speeds up a failover, because peering and a metadata server's takeover need five maps. Failures can
 * overlap, so the default is restored only when the last caller has finished.
 */
export class PaxosInterval {
  readonly #ask: (request: AdminRequest) => Promise<Json>;
  #callers = 0;

  /** @param ask sends a request to the monitor's admin socket */
  constructor(ask: (request: AdminRequest) => Promise<Json>) {
    this.#ask = ask;
  }

  get isShortened(): boolean {
    return this.#callers > 0;
  }

  async shortenDuring<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#callers += 1;
    try {
      await this.#ask({ prefix: "config set", var: option, val: [shortSeconds] });
      return await work();
    } finally {
      this.#callers -= 1;
      if (this.#callers === 0) await this.#ask({ prefix: "config unset", var: option });
    }
  }

  /**
   * Shortens the monitor's Paxos interval for `durationMs`. The interval is restored early if the signal is aborted.
   */
  shortenFor(durationMs: number, signal: AbortSignal): Promise<void> {
    return this.shortenDuring(() =>
      pause(durationMs, undefined, { signal, ref: false }).catch(() => undefined),
    );
  }
}
