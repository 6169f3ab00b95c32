import type { PeerId } from "#ids/ids.ts";
import type { Overlay } from "#mesh/overlay/overlay.ts";
import { routesTo } from "#mesh/overlay/routes.ts";
import { CompareSchedule } from "#mesh/presence/compare-schedule.ts";
import type { LocalHealth } from "#mesh/presence/local-health.ts";
import { PingSchedule } from "#mesh/presence/ping-schedule.ts";
import {
  type PresenceChange,
  PresenceCore,
  type PresenceTimings,
  type Testimony,
  timingsFor,
} from "#mesh/presence/presence-core.ts";
import type { Rumour } from "#mesh/presence/rumour.ts";
import type { Random, VirtualProcess, VirtualTime } from "#test/support/virtual-time.ts";

/** A rumour, or an alarm. */
export type PresenceNews = Rumour | { readonly silent: PeerId };

export interface PresenceDriverDeps {
  readonly time: VirtualTime;
  readonly process: VirtualProcess;
  readonly random: Random;
  /** The node's own wall clock. */
  readonly now: () => number;
  readonly self: PeerId;
  readonly connected: () => readonly PeerId[];
  /** Over these links, one after the other; nothing arrives where one is missing. */
  readonly send: (way: readonly PeerId[], bytes: number, arrived: (there: PresenceDriver) => void) => void;
  readonly publish: (news: PresenceNews, bytes: number) => void;
  readonly onChange: (changes: readonly PresenceChange[]) => void;
}

/** What a test changes: times, and what the node makes of its own lateness. */
export interface PresenceChanges {
  readonly timings?: Partial<PresenceTimings>;
  readonly health?: () => LocalHealth;
  /** Never answers that it is there. */
  readonly isMute?: boolean;
  readonly asksNobody?: boolean;
}

const intervalMs = 1_000;
/** JSON of a ping, its answer, a question to a witness and its answer, each in a stream of its own. */
const bytes = {
  ping: 250,
  pong: 140,
  ask: 270,
  alarm: 65,
  testimony: 110,
  compare: 480,
  records: 90,
  record: 160,
} as const;
/** What a relay adds: author, target, way, nonce and signature; and of the answer the signature. */
const relayedBytes = 420;

/** The real core of presence, and around it what `presence.ts` does, without promises. */
export class PresenceDriver {
  readonly core: PresenceCore;
  readonly #deps: PresenceDriverDeps;
  readonly #changes: PresenceChanges;
  readonly #pings = new PingSchedule(intervalMs);
  readonly #comparisons = new CompareSchedule(intervalMs);
  #overlay: Overlay | undefined;

  constructor(deps: PresenceDriverDeps, incarnation: number, changes: PresenceChanges = {}) {
    this.#deps = deps;
    this.#changes = changes;
    const timings = { ...timingsFor(intervalMs), ...changes.timings };
    this.core = new PresenceCore(timings, { peer: deps.self, incarnation }, changes.health?.());
  }

  start(members: readonly PeerId[], afterMs: number): void {
    const { time, process, now } = this.#deps;
    this.core.setMembers(members, now());
    const tick = (): void => {
      this.#tick();
      time.after(intervalMs / 4, process, tick);
    };
    time.after(afterMs, process, tick);
  }

  setMembers(members: readonly PeerId[]): void {
    this.core.setMembers(members, this.#deps.now());
    this.#pings.keep((peer) => this.core.has(peer));
  }

  setOverlay(overlay: Overlay): void {
    this.#overlay = overlay;
    const { self, now } = this.#deps;
    const watch = { peers: overlay.watchers(self), watchersOf: (other: PeerId) => overlay.watchers(other) };
    this.#tell(this.core.watch(overlay.full ? undefined : watch, now()));
  }

  connection(peer: PeerId, up: boolean): void {
    this.#pings.connectionChanged(peer);
    if (up) this.#sendDuePings();
  }

  heard(peer: PeerId, intervals: number): void {
    this.#pings.heartbeat(peer, this.#deps.now(), intervals);
    this.#tell(this.core.heard(peer, this.#deps.now(), intervals));
  }

  isSlow(peer: PeerId): boolean {
    return this.#overlay?.isSlow(this.#deps.self, peer) ?? false;
  }

  receive(news: PresenceNews, by: PeerId): void {
    if ("silent" in news) {
      this.core.alarmed(news.silent);
      this.#sendDuePings();
    } else this.#hear(news, by);
  }

  /** @returns whether the rumour changed the state of a member */
  #hear(rumour: Rumour, by: PeerId, isPulled = false): boolean {
    if (this.#changes.isMute && rumour.peer === this.#deps.self) return false;
    const changes = this.core.receiveRumour(rumour, by, this.#deps.now(), isPulled);
    this.#tell(changes);
    return changes.length > 0;
  }

  #tick(): void {
    const at = this.#deps.now();
    const { changes, calls, alarms } = this.core.tick(at);
    if (this.#overlay?.hasSlowLinks) for (const silent of alarms) this.#deps.publish({ silent }, bytes.alarm);
    this.#tell(changes);
    if (!this.#changes.asksNobody) {
      for (const { about, witnesses } of calls) for (const witness of witnesses) this.#ask(witness, about);
    }
    this.#sendDuePings();
    this.#compare(at);
  }

  #sendDuePings(): void {
    const { connected, now } = this.#deps;
    for (const peer of this.#pings.take(connected(), now(), this.core)) this.#ping(peer);
  }

  #ping(peer: PeerId): void {
    const { send, self } = this.#deps;
    const { incarnation } = this.core;
    const accused = this.core.accusation(peer);
    send([peer], bytes.ping, (there) => {
      there.#seen(self, incarnation, accused);
      const pong = { incarnation: there.core.incarnation, accused: there.core.accusation(self) };
      there.#deps.send([self], bytes.pong, () => this.#seen(peer, pong.incarnation, pong.accused));
    });
  }

  #seen(peer: PeerId, incarnation: number, accused: number | undefined): void {
    if (accused !== undefined && !this.#changes.isMute) this.core.accused(accused);
    this.#tell(this.core.seen(peer, incarnation, this.#deps.now()));
  }

  #ask(witness: PeerId, about: PeerId): void {
    const { time, process } = this.#deps;
    let isOpen = true;
    const close = (testimony: Testimony | "silent"): void => {
      if (!isOpen) return;
      isOpen = false;
      if (testimony === "silent") this.core.witnessSilent();
      else this.core.witnessed(about, witness, testimony);
    };
    const way = this.#wayTo(witness);
    // As a request to one that neither has a link nor can be reached over others does.
    if (way === undefined) {
      close("silent");
      return;
    }
    const extra = way.length > 1 ? relayedBytes : 0;
    this.#deps.send(way, bytes.ask + extra, (there) => {
      const testimony = there.core.testify(about);
      const back = [...way.slice(0, -1).reverse(), this.#deps.self];
      there.#deps.send(back, bytes.testimony + extra / 2, () => close(testimony));
    });
    time.after(1.5 * intervalMs, process, () => close("silent"));
  }

  #wayTo(target: PeerId): readonly PeerId[] | undefined {
    const { self } = this.#deps;
    const connected = this.#deps.connected();
    if (connected.includes(target)) return [target];
    if (this.#overlay === undefined || this.#overlay.full) return undefined;
    const isUp = (peer: PeerId): boolean => this.core.stateOf(peer) === "alive";
    const [route] = routesTo({ overlay: this.#overlay, self, target, connected, isUp }, 1);
    return route === undefined ? undefined : [...route, target];
  }

  #compare(now: number): void {
    if (this.#overlay === undefined || this.#overlay.full) return;
    if (!this.#comparisons.take(now)) return;
    const near = this.#deps.connected().filter((other) => this.core.isWatched(other));
    if (near.length === 0) return;
    const from = this.#deps.random.pick(near);
    const digests = this.core.digests();
    this.#deps.send([from], bytes.compare, (there) => {
      const theirs = there.core.digests();
      const parts = theirs.flatMap((digest, part) => (digest === digests[part] ? [] : [part]));
      const records = parts.length === 0 ? [] : there.core.records(new Set(parts));
      there.#deps.send([this.#deps.self], bytes.records + records.length * bytes.record, () => {
        for (const record of records) if (this.#hear(record, from, true)) this.#comparisons.broughtNews();
      });
    });
  }

  #tell(changes: readonly PresenceChange[]): void {
    if (changes.length > 0) this.#deps.onChange(changes);
    const rumours = this.core.takeRumours();
    if (this.#overlay === undefined || this.#overlay.full) return;
    for (const rumour of rumours) this.#deps.publish(rumour, JSON.stringify(rumour).length);
  }
}
