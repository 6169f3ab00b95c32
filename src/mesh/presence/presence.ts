import type { Logger } from "pino";
import { z } from "zod";
import { messageOf } from "#errors/microceph-error.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import type { MeshHost } from "../host/mesh-host.ts";
import type { Overlay } from "../overlay/overlay.ts";
import { CompareSchedule } from "./compare-schedule.ts";
import { PingSchedule } from "./ping-schedule.ts";
import {
  type PresenceChange,
  PresenceCore,
  type PresenceEntry,
  type PresenceState,
  timingsFor,
} from "./presence-core.ts";
import type { Rumour } from "./rumour.ts";
import { digestParts } from "./view-digest.ts";

export type { PresenceEntry, PresenceState } from "./presence-core.ts";

const methods = {
  ping: "presence.ping",
  witness: "presence.witness",
  leave: "presence.leave",
  compare: "presence.compare",
} as const;

const incarnation = z.int().min(0);
const peer = z.custom<PeerId>(isPeerId, "not a PeerId");
/**
 * A ping or its reply. `accused` is set if the sender believes that the receiver is down, and names the incarnation
 * that the receiver must refute.
 */
const pingSchema = z.looseObject({ incarnation, accused: incarnation.optional() });
const witnessSchema = z.looseObject({ peer });
const testimonySchema = z.looseObject({ reached: z.boolean().nullable() });
const rumourSchema = z.looseObject({
  kind: z.enum(["alive", "suspect", "failed", "left"]),
  peer,
  incarnation,
  witnesses: z.array(peer).max(16),
});
const alarmSchema = z.looseObject({ silent: peer });
const compareSchema = z.looseObject({ digests: z.array(z.int().min(0)).length(digestParts) });
const recordsSchema = z.looseObject({ records: z.array(rumourSchema).max(4096) });

export interface PresenceOptions {
  /** The interval between pings to a member. All other timings are derived from it. */
  readonly intervalMs?: number;
}

export interface PresenceDeps {
  readonly mesh: Pick<
    MeshHost,
    | "self"
    | "request"
    | "handle"
    | "connected"
    | "dropFailed"
    | "onConnection"
    | "onHeartbeat"
    | "publish"
    | "subscribe"
  >;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
  readonly random: () => number;
  readonly log: Logger;
}

export type PresenceListener = (peer: PeerId, state: PresenceState) => void;

/**
 * Detects which members are alive. Pings use the existing connections, and in a large cluster go only to this node's
 * neighbours. This class does the I/O, and `presence-core.ts` makes the decisions.
 */
export class Presence {
  readonly #intervalMs: number;
  readonly #deps: PresenceDeps;
  readonly #core: PresenceCore;
  readonly #listeners = new Set<PresenceListener>();
  readonly #unreachedListeners = new Set<() => void>();
  readonly #pings: PingSchedule;
  readonly #comparisons: CompareSchedule;
  readonly #work = new Set<Promise<unknown>>();
  readonly #stopped = new AbortController();
  #overlay: Overlay | undefined;
  /** The result of `unreached()` at the last tick, joined into one string so that a change is easy to detect. */
  #unreached = "";
  readonly #ticker = new PeriodicTask(() => this.#tick());
  #unlisten: (() => void) | undefined;

  constructor(options: PresenceOptions, deps: PresenceDeps) {
    this.#intervalMs = options.intervalMs ?? 1000;
    this.#deps = deps;
    this.#pings = new PingSchedule(this.#intervalMs);
    this.#comparisons = new CompareSchedule(this.#intervalMs);
    // Use the start time as the incarnation, so that each run of the daemon has a higher incarnation than the last. If
    // the clock was set back, the incarnation is raised as soon as a member reports this node as down.
    const self = { peer: deps.mesh.self, incarnation: Math.max(0, Math.floor(deps.now())) };
    this.#core = new PresenceCore(timingsFor(this.#intervalMs), self);
  }

  start(): void {
    const { mesh, now } = this.#deps;
    mesh.handle(methods.ping, async (from, body) => {
      this.#heardPing(from, body);
      return this.#pingOf(from);
    });
    mesh.handle(methods.witness, async (_from, body) => ({
      reached: this.#core.testify(witnessSchema.parse(body).peer),
    }));
    mesh.handle(methods.leave, async (from, body) => {
      this.#notify(this.#core.left(from, pingSchema.parse(body).incarnation, now()));
      return null;
    });
    mesh.handle(methods.compare, async (_from, body) => {
      const theirs = compareSchema.parse(body).digests;
      const parts = this.#core.digests().flatMap((digest, part) => (digest === theirs[part] ? [] : [part]));
      return { records: this.#core.records(new Set(parts)) as unknown as Json };
    });
    const stops = [
      mesh.onConnection((other, up) => {
        this.#pings.connectionChanged(other);
        if (up) this.#sendDuePings();
      }),
      // A heartbeat is cheaper than a ping, so it still gets through when both hosts are short of CPU time.
      mesh.onHeartbeat((other, intervals) => {
        this.#pings.heartbeat(other, now(), intervals);
        this.#notify(this.#core.heard(other, now(), intervals));
      }),
      mesh.subscribe("presence", (from, body) => {
        const rumour = rumourSchema.safeParse(body);
        if (rumour.success) this.#notify(this.#core.receiveRumour(rumour.data, from, now()));
        const alarm = alarmSchema.safeParse(body);
        if (!alarm.success) return;
        this.#core.alarmed(alarm.data.silent);
        this.#sendDuePings();
      }),
    ];
    this.#unlisten = () => {
      for (const stop of stops) stop();
    };
    this.#ticker.start(this.#intervalMs / 4);
  }

  async stop(): Promise<void> {
    void this.#ticker.stop();
    this.#unlisten?.();
    this.#stopped.abort();
    await Promise.allSettled(this.#work);
  }

  /** Sets the full list of members. This node is ignored if it is in the list. */
  setMembers(peers: readonly PeerId[]): void {
    this.#core.setMembers(peers, this.#deps.now());
    this.#pings.keep((other) => this.#core.has(other));
  }

  /** Sets the overlay. In a large cluster, this node then pings only its neighbours. Call after `setMembers`. */
  setOverlay(overlay: Overlay): void {
    this.#overlay = overlay;
    const { self } = this.#deps.mesh;
    const watch = { peers: overlay.watchers(self), watchersOf: (other: PeerId) => overlay.watchers(other) };
    this.#notify(this.#core.watch(overlay.full ? undefined : watch, this.#deps.now()));
  }

  stateOf(peer: PeerId): PresenceState | undefined {
    return this.#core.stateOf(peer);
  }

  /** The factor by which poor local health lengthens this node's timeouts. It is 1 on a healthy node. */
  get timeoutFactor(): number {
    return this.#core.timeoutFactor;
  }

  /** The presence of all other members. */
  view(): ReadonlyMap<PeerId, PresenceEntry> {
    return this.#core.view();
  }

  /** The members that this node has not reached for several seconds, although other members reach them. */
  unreached(): PeerId[] {
    return this.#core.unreached();
  }

  /** @returns a function that removes the listener */
  on(_event: "change", listener: PresenceListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Asks one witness immediately whether it reaches the member. Returns false unless the witness confirms that in time.
   */
  async isReached(peer: PeerId): Promise<boolean> {
    const { mesh } = this.#deps;
    const overlay = this.#overlay;
    const hearsOften = (other: PeerId): boolean =>
      overlay === undefined || (overlay.watchers(peer).has(other) && !overlay.isSlow(peer, other));
    const witness = mesh
      .connected()
      .find((other) => other !== peer && this.stateOf(other) === "alive" && hearsOften(other));
    if (witness === undefined) return false;
    const options = { deadlineMs: this.#intervalMs / 4, signal: this.#stopped.signal };
    const reply = await mesh.request(witness, methods.witness, { peer }, options).catch(() => null);
    return testimonySchema.safeParse(reply).data?.reached ?? false;
  }

  /**
   * Calls the listener when the result of `unreached` has changed.
   * @returns a function that removes the listener
   */
  onUnreached(listener: () => void): () => void {
    this.#unreachedListeners.add(listener);
    return () => this.#unreachedListeners.delete(listener);
  }

  /**
   * Announces the shutdown to all connected members. Call before the mesh host stops. Takes at most half a ping
   * interval.
   */
  async leave(): Promise<void> {
    void this.#ticker.stop();
    const { mesh } = this.#deps;
    const deadlineMs = Math.max(50, this.#intervalMs / 2);
    const body = { incarnation: this.#core.incarnation };
    this.#core.leave();
    this.#spread();
    await Promise.allSettled(
      mesh.connected().map((other) => mesh.request(other, methods.leave, body, { deadlineMs })),
    );
  }

  #tick(): void {
    const now = this.#deps.now();
    const { changes, calls, alarms } = this.#core.tick(now);
    if (this.#overlay?.hasSlowLinks)
      for (const silent of alarms) void this.#deps.mesh.publish("presence", { silent });
    this.#notify(changes);
    for (const { about, witnesses } of calls) {
      for (const witness of witnesses) this.#track(this.#ask(witness, about));
    }
    this.#sendDuePings();
    this.#compare(now);
    this.#notifyUnreached();
  }

  #notifyUnreached(): void {
    const before = this.#unreached;
    this.#unreached = this.#core.unreached().join();
    if (this.#unreached !== before) for (const listener of this.#unreachedListeners) listener();
  }

  #sendDuePings(): void {
    const { mesh, now } = this.#deps;
    for (const other of this.#pings.take(mesh.connected(), now(), this.#core)) this.#track(this.#ping(other));
  }

  async #ping(other: PeerId): Promise<void> {
    try {
      // The deadline is longer than the interval, because a late reply is still a sign of life.
      const options = {
        deadlineMs: 2.5 * this.#intervalMs,
        signal: this.#stopped.signal,
        mayArriveLate: true,
      };
      const pong = await this.#deps.mesh.request(other, methods.ping, this.#pingOf(other), options);
      this.#heardPing(other, pong);
    } catch (error) {
      this.#deps.log.trace({ peer: other, error: messageOf(error) }, "A ping was not answered");
    }
  }

  #pingOf(other: PeerId): Json {
    const accused = this.#core.accusation(other);
    return { incarnation: this.#core.incarnation, ...(accused === undefined ? {} : { accused }) };
  }

  #heardPing(from: PeerId, body: Json): void {
    const ping = pingSchema.parse(body);
    if (ping.accused !== undefined) this.#core.accused(ping.accused);
    this.#notify(this.#core.seen(from, ping.incarnation, this.#deps.now()));
  }

  async #ask(witness: PeerId, about: PeerId): Promise<void> {
    try {
      const options = { deadlineMs: 1.5 * this.#intervalMs, signal: this.#stopped.signal };
      const reply = await this.#deps.mesh.request(witness, methods.witness, { peer: about }, options);
      this.#core.witnessed(about, witness, testimonySchema.parse(reply).reached);
    } catch (error) {
      this.#core.witnessSilent();
      this.#deps.log.trace(
        { peer: witness, about, error: messageOf(error) },
        "a member did not answer this node's request to probe another member",
      );
    }
  }

  /**
   * In a large cluster, periodically compares this node's presence view with that of a random neighbour, to fetch
   * rumours that gossip failed to deliver.
   */
  #compare(now: number): void {
    if (this.#overlay === undefined || this.#overlay.full) return;
    if (!this.#comparisons.take(now)) return;
    const near = this.#deps.mesh.connected().filter((other) => this.#core.isWatched(other));
    const chosen = near[Math.floor(this.#deps.random() * near.length)];
    if (chosen !== undefined) this.#track(this.#pull(chosen));
  }

  async #pull(from: PeerId): Promise<void> {
    try {
      const options = { deadlineMs: 2.5 * this.#intervalMs, signal: this.#stopped.signal };
      const body = { digests: this.#core.digests() };
      const reply = await this.#deps.mesh.request(from, methods.compare, body, options);
      for (const record of recordsSchema.parse(reply).records) {
        const changes = this.#core.receiveRumour(record, from, this.#deps.now(), true);
        if (changes.length > 0) this.#comparisons.broughtNews();
        this.#notify(changes);
      }
    } catch (error) {
      this.#deps.log.trace(
        { peer: from, error: messageOf(error) },
        "could not compare the list of online members with another member",
      );
    }
  }

  #notify(changes: readonly PresenceChange[]): void {
    for (const { peer: about, from, to, reason } of changes) {
      this.#deps.log.debug({ peer: about, from, to, reason }, "The presence of a member changed");
      if (to === "failed") this.#deps.mesh.dropFailed(about);
      for (const listener of this.#listeners) {
        try {
          listener(about, to);
        } catch (error) {
          this.#deps.log.error(
            { peer: about, to, error: messageOf(error) },
            "A presence event listener failed",
          );
        }
      }
    }
    this.#spread();
  }

  /**
   * Gossips the rumours that `PresenceCore` has queued. In a small cluster, the rumours are dropped instead, because
   * every member monitors all other members itself.
   */
  #spread(): void {
    const rumours: Rumour[] = this.#core.takeRumours();
    if (this.#overlay === undefined || this.#overlay.full) return;
    for (const rumour of rumours) {
      void this.#deps.mesh.publish("presence", { ...rumour, witnesses: [...rumour.witnesses] });
    }
  }

  #track(work: Promise<unknown>): void {
    this.#work.add(work);
    void work.finally(() => this.#work.delete(work));
  }
}
