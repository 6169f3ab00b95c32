import { setTimeout as sleep } from "node:timers/promises";
import type { Connection } from "@libp2p/interface";
import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { type Endpoint, endpointsToTry, redialDelayMs } from "./redial.ts";

interface Target {
  readonly peer: PeerId;
  recorded: readonly Endpoint[];
  hinted: readonly Endpoint[];
  lastGood: Endpoint | undefined;
  failures: number;
  timer: NodeJS.Timeout | undefined;
  dialing: AbortController | undefined;
  dialingSince: number;
  upSince: number | undefined;
}

export interface DialerOptions {
  readonly self: PeerId;
  /** The timeout for one round of attempts on all addresses of a peer, in milliseconds. */
  readonly dialMs: number;
}

export interface DialerDeps {
  readonly dial: (endpoint: Endpoint, peer: PeerId, signal: AbortSignal) => Promise<Connection>;
  /** Whether there is a connection to the peer, from either side. */
  readonly isLinked: (peer: PeerId) => boolean;
  /**
   * Called when the peer's host refuses the connection at every address, which means that nothing listens on the port.
   */
  readonly onRefused: (peer: PeerId) => void;
  /** Whether the other members do not know this node's address yet, and therefore cannot dial it. */
  readonly isNewcomer: () => boolean;
  readonly now: () => number;
  readonly random: () => number;
  readonly log: Logger;
}

/** The delay before the next address is tried in parallel with the earlier ones (the attempt delay of RFC 8305). */
const staggerMs = 250;
/**
 * When two peers want to connect, the peer with the higher PeerId delays its first dial by this long. The other peer's
 * dial usually arrives in the meantime, which avoids a duplicate connection.
 */
const higherPeerDelayMs = 250;
/** A connection that has lasted this long counts as a success, so its loss resets the backoff. */
const stableAfterMs = 5000;

/**
 * Limits the delay before a redial after a short-lived connection. If a connection has carried a heartbeat but is lost
 * within `stableAfterMs`, the count of failed dials is capped at this value. The heartbeat shows that the peer is
 * running and accepts this node, so a long backoff is not justified.
 */
const maxFailuresAfterShortConnection = 3;
/**
 * The interval at which the dialer checks whether a new connection is still open. The checks end when the first
 * heartbeat arrives on the connection.
 */
const unprovenPollMs = 1000;

/** Dials every member that is not connected, and retries indefinitely. */
export class Dialer {
  readonly #options: DialerOptions;
  readonly #deps: DialerDeps;
  readonly #targets = new Map<PeerId, Target>();
  readonly #rounds = new Set<Promise<void>>();
  #running = false;

  constructor(options: DialerOptions, deps: DialerDeps) {
    this.#options = options;
    this.#deps = deps;
  }

  start(): void {
    this.#running = true;
    for (const target of this.#targets.values()) this.#dialSoon(target);
  }

  async stop(): Promise<void> {
    this.#running = false;
    for (const target of this.#targets.values()) this.#cancelDialing(target);
    await Promise.allSettled(this.#rounds);
  }

  /**
   * Keeps this peer connected from now on. Dials immediately if the peer is new or its recorded addresses have changed.
   */
  setTarget(peer: PeerId, recorded: readonly Endpoint[]): void {
    const known = this.#targets.get(peer);
    if (known === undefined) {
      const target: Target = {
        peer,
        recorded,
        hinted: [],
        lastGood: undefined,
        failures: 0,
        timer: undefined,
        dialing: undefined,
        dialingSince: 0,
        upSince: undefined,
      };
      this.#targets.set(peer, target);
      this.#dialSoon(target);
    } else if (JSON.stringify(known.recorded) !== JSON.stringify(recorded)) {
      known.recorded = recorded;
      this.#dialNow(known);
    }
  }

  /** Reports addresses at which the peer was just seen, and dials them unless the peer is connected. */
  hint(peer: PeerId, endpoints: readonly Endpoint[]): void {
    const target = this.#targets.get(peer);
    if (target === undefined) return;
    target.hinted = endpoints;
    this.#dialNow(target);
  }

  forget(peer: PeerId): void {
    const target = this.#targets.get(peer);
    if (target === undefined) return;
    this.#targets.delete(peer);
    this.#cancelDialing(target);
  }

  targets(): PeerId[] {
    return [...this.#targets.keys()];
  }

  /** Whether a dial to this peer is in progress and began at most `withinMs` ago. */
  isDialing(peer: PeerId, withinMs: number): boolean {
    const target = this.#targets.get(peer);
    return target?.dialing !== undefined && this.#deps.now() - target.dialingSince <= withinMs;
  }

  /**
   * Call this with `up` true when the peer becomes connected, which is when its first heartbeat arrives. Call it with
   * `up` false when the last connection to the peer is lost.
   */
  changed(peer: PeerId, up: boolean): void {
    const target = this.#targets.get(peer);
    if (target === undefined) return;
    const now = this.#deps.now();
    if (up) {
      target.upSince = now;
      clearTimeout(target.timer);
      return;
    }
    const lasted = target.upSince === undefined ? 0 : now - target.upSince;
    target.failures =
      lasted >= stableAfterMs ? 0 : Math.min(target.failures, maxFailuresAfterShortConnection);
    target.upSince = undefined;
    this.#schedule(target, redialDelayMs(target.failures, this.#deps.random()));
  }

  #dialSoon(target: Target): void {
    const delayMs = this.#options.self < target.peer || this.#deps.isNewcomer() ? 0 : higherPeerDelayMs;
    this.#schedule(target, delayMs + this.#deps.random() * 50);
  }

  #dialNow(target: Target): void {
    if (target.upSince !== undefined) return;
    target.failures = 0;
    if (target.dialing === undefined) this.#dialSoon(target);
    // The current round uses the old addresses. Abort it, so that the next round uses the new ones.
    else
      target.dialing.abort(
        new Error("the connection attempt was cancelled, because the member has newer addresses"),
      );
  }

  #schedule(target: Target, delayMs: number): void {
    clearTimeout(target.timer);
    if (!this.#running || this.#targets.get(target.peer) !== target) return;
    target.timer = setTimeout(() => {
      if (target.dialing !== undefined || target.upSince !== undefined) return;
      if (this.#deps.isLinked(target.peer)) {
        // A connection is open, but has carried no heartbeat yet. Check again later, because `changed` is not called if
        // such a connection closes.
        this.#schedule(target, unprovenPollMs);
        return;
      }
      const round = this.#round(target);
      this.#rounds.add(round);
      void round.finally(() => this.#rounds.delete(round));
    }, delayMs);
    target.timer.unref();
  }

  #cancelDialing(target: Target): void {
    clearTimeout(target.timer);
    target.dialing?.abort(new Error("no longer needed"));
  }

  /** Tries each address of the peer once, and then schedules the next round. */
  async #round(target: Target): Promise<void> {
    const { peer } = target;
    const controller = new AbortController();
    const timer = setTimeout(() => controller.abort(new Error("timeout")), this.#options.dialMs);
    target.dialing = controller;
    target.dialingSince = this.#deps.now();
    const endpoints = endpointsToTry(target.lastGood, target.hinted, target.recorded);
    try {
      target.lastGood = await this.#dialFirstReachable(peer, endpoints, controller);
    } catch (error) {
      const reason =
        error instanceof AggregateError ? error.errors.map(messageOf).join("; ") : messageOf(error);
      this.#deps.log.debug({ peer, endpoints: endpoints.length, reason }, "could not connect to a member");
      if (isRefused(error)) this.#deps.onRefused(peer);
    } finally {
      clearTimeout(timer);
      target.dialing = undefined;
      // Schedule a retry even after a successful dial. If the new connection closes before its first heartbeat,
      // `changed` is not called, and nothing else would dial again.
      target.failures += 1;
      this.#schedule(target, redialDelayMs(target.failures, this.#deps.random()));
    }
  }

  /** Returns the first endpoint that accepts a connection, and cancels the other attempts. */
  async #dialFirstReachable(
    peer: PeerId,
    endpoints: readonly Endpoint[],
    controller: AbortController,
  ): Promise<Endpoint> {
    let won = false;
    const attempt = async (endpoint: Endpoint, index: number): Promise<Endpoint> => {
      if (index > 0) await sleep(index * staggerMs, undefined, { signal: controller.signal, ref: false });
      const connection = await this.#deps.dial(endpoint, peer, controller.signal);
      if (won || controller.signal.aborted) {
        connection.abort(new Error("another connection attempt to the member succeeded first"));
        throw new Error("another connection attempt to the member succeeded first");
      }
      won = true;
      controller.abort(new Error("another connection attempt to the member succeeded first"));
      return endpoint;
    };
    return Promise.any(endpoints.map(attempt));
  }
}

/** Whether every attempt failed because nothing listens on the port (RFC 9293, 3.10.7.1). */
function isRefused(error: unknown): boolean {
  return (
    error instanceof AggregateError &&
    error.errors.length > 0 &&
    error.errors.every((one: NodeJS.ErrnoException) => one.code === "ECONNREFUSED")
  );
}
