import type { Logger } from "pino";
import { z } from "zod";
import { messageOf } from "../../errors/microceph-error.ts";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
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
/** A ping and its answer: `accused` is an incarnation in which the sender takes the receiver for gone. */
const pingSchema = z.looseObject({ incarnation, accused: incarnation.optional() });
const witnessSchema = z.looseObject({ peer });
const testimonySchema = z.looseObject({ reached: z.boolean().nullable() });
const rumourSchema = z.looseObject({
  kind: z.enum(["alive", "suspect", "failed", "left"]),
  peer,
  incarnation,
  witnesses: z.array(peer).max(16),
});
const compareSchema = z.looseObject({ digests: z.array(z.int().min(0)).length(digestParts) });
const recordsSchema = z.looseObject({ records: z.array(rumourSchema).max(4096) });

export interface PresenceOptions {
  /** Time between pings of a member, milliseconds; all other times follow from it. */
  readonly intervalMs?: number;
}

export interface PresenceDeps {
  readonly mesh: Pick<
    MeshHost,
    "self" | "request" | "handle" | "connected" | "onConnection" | "onHeartbeat" | "publish" | "subscribe"
  >;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
  readonly random: () => number;
  readonly log: Logger;
}

export type PresenceListener = (peer: PeerId, state: PresenceState) => void;

/**
 * Who of the members is there. Pings go over the connections that exist, and to this node's neighbours only where
 * members are many; `presence-core.ts` draws the conclusions.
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
  /** Who was unreached at the last tick. */
  #unreached = "";
  #ticker: NodeJS.Timeout | undefined;
  #unlisten: (() => void) | undefined;

  constructor(options: PresenceOptions, deps: PresenceDeps) {
    this.#intervalMs = options.intervalMs ?? 1000;
    this.#deps = deps;
    this.#pings = new PingSchedule(this.#intervalMs);
    this.#comparisons = new CompareSchedule(this.#intervalMs);
    // A later run has a higher number; should the clock have been set back, the first accusation raises it.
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
        if (up) this.#pingIfDue(other);
      }),
      // Cheaper than a ping, so it gets through when both hosts are short of CPU.
      mesh.onHeartbeat((other) => {
        this.#pings.heartbeat(other, now());
        this.#notify(this.#core.heard(other, now()));
      }),
      mesh.subscribe("presence", (from, body) => {
        const rumour = rumourSchema.safeParse(body);
        if (rumour.success) this.#notify(this.#core.receiveRumour(rumour.data, from, now()));
      }),
    ];
    this.#unlisten = () => {
      for (const stop of stops) stop();
    };
    this.#ticker = setInterval(() => this.#tick(), this.#intervalMs / 4);
    this.#ticker.unref();
  }

  async stop(): Promise<void> {
    clearInterval(this.#ticker);
    this.#unlisten?.();
    this.#stopped.abort();
    await Promise.allSettled(this.#work);
  }

  /** All members; this node itself may be among them and is left out. */
  setMembers(peers: readonly PeerId[]): void {
    this.#core.setMembers(peers, this.#deps.now());
    this.#pings.keep((other) => this.#core.has(other));
  }

  /** Who is linked to whom, after `setMembers`: of many members this node pings its neighbours only. */
  setOverlay(overlay: Overlay): void {
    this.#overlay = overlay;
    const { self } = this.#deps.mesh;
    const watch = { peers: overlay.watchers(self), watchersOf: (other: PeerId) => overlay.watchers(other) };
    this.#notify(this.#core.watch(overlay.full ? undefined : watch, this.#deps.now()));
  }

  stateOf(peer: PeerId): PresenceState | undefined {
    return this.#core.stateOf(peer);
  }

  /** By how much this node doubts itself: it stretches its timeouts by this factor, 1 is not at all. */
  get timeoutFactor(): number {
    return this.#core.timeoutFactor;
  }

  /** All other members. */
  view(): ReadonlyMap<PeerId, PresenceEntry> {
    return this.#core.view();
  }

  /** Members that others reach, and this node has not for some seconds. */
  unreached(): PeerId[] {
    return this.#core.unreached();
  }

  /** @returns stops listening */
  on(_event: "change", listener: PresenceListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Ask a witness now whether it reaches a member that is silent here. False when none says so in time. */
  async isReached(peer: PeerId): Promise<boolean> {
    const { mesh } = this.#deps;
    const witness = mesh.connected().find((other) => other !== peer && this.stateOf(other) === "alive");
    if (witness === undefined) return false;
    const options = { deadlineMs: this.#intervalMs / 4, signal: this.#stopped.signal };
    const reply = await mesh.request(witness, methods.witness, { peer }, options).catch(() => null);
    return testimonySchema.safeParse(reply).data?.reached ?? false;
  }

  /** Called when `unreached` has changed. @returns stops listening */
  onUnreached(listener: () => void): () => void {
    this.#unreachedListeners.add(listener);
    return () => this.#unreachedListeners.delete(listener);
  }

  /** Say goodbye to those that are connected, before the host stops; takes half an interval at most. */
  async leave(): Promise<void> {
    clearInterval(this.#ticker);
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
    const { changes, calls } = this.#core.tick(now);
    this.#notify(changes);
    for (const { about, witnesses } of calls) {
      for (const witness of witnesses) this.#track(this.#ask(witness, about));
    }
    for (const other of this.#deps.mesh.connected()) this.#pingIfDue(other);
    this.#compare(now);
    this.#notifyUnreached();
  }

  #notifyUnreached(): void {
    const before = this.#unreached;
    this.#unreached = this.#core.unreached().join();
    if (this.#unreached !== before) for (const listener of this.#unreachedListeners) listener();
  }

  #pingIfDue(other: PeerId): void {
    if (!this.#core.isWatched(other)) return;
    const accused = this.#core.accusation(other) !== undefined;
    if (this.#pings.take(other, this.#deps.now(), accused)) this.#track(this.#ping(other));
  }

  async #ping(other: PeerId): Promise<void> {
    try {
      // Longer than the interval: an answer that comes late is a sign of life, too.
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

  /** Of many members, now and then learn from a neighbour what this node missed. */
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

  /** Hand on what the core wants told; where every pair is linked, each sees for itself. */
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
