import type { PeerId } from "../../ids/ids.ts";
import { LocalHealth } from "./local-health.ts";
import { OwnIncarnation, type PresenceSelf } from "./own-incarnation.ts";
import type { PresenceChange, PresenceEntry, Testimony, Watch, WitnessCall } from "./presence-facts.ts";
import { PresenceMember, type PresenceState } from "./presence-member.ts";
import type { PresenceTimings } from "./presence-timings.ts";
import { witnessesForOffline } from "./recheck.ts";
import { type Rumour, supersedes } from "./rumour.ts";
import { RumourTable } from "./rumour-table.ts";
import { verdictOn } from "./verdict.ts";
import { WakingClock } from "./waking-clock.ts";

export type { PresenceSelf } from "./own-incarnation.ts";
export type { PresenceChange, PresenceEntry, Testimony, Watch, WitnessCall } from "./presence-facts.ts";
export type { PresenceState } from "./presence-member.ts";
export { type PresenceTimings, timingsFor } from "./presence-timings.ts";

const maxWitnessesAsked = 3;

/**
 * Who of the members is there: a core without clock or network. Silence is measured on a waking clock that
 * stands still while this node does and is slow while this node is: what it missed meanwhile is nobody's fault.
 *
 * Either every member is watched and what others say is no more than a witness's word, or (`watch`) a few are,
 * and of the rest this node believes what their watchers conclude.
 */
export class PresenceCore {
  readonly #timings: PresenceTimings;
  readonly #own: OwnIncarnation;
  readonly #members = new Map<PeerId, PresenceMember>();
  readonly #health: LocalHealth;
  readonly #clock: WakingClock;
  /** Those that it watches: all, or of many a few. */
  #watched: ReadonlyMap<PeerId, PresenceMember> = this.#members;
  #watch: Watch | undefined;
  readonly #rumours: RumourTable;
  /** Those that others say have failed, while they may still refute it. */
  readonly #mayRefute = new Set<PeerId>();
  #roundAt = 0;

  constructor(timings: PresenceTimings, self: PresenceSelf, health: LocalHealth = new LocalHealth()) {
    this.#timings = timings;
    this.#own = new OwnIncarnation(self, timings.announceMs);
    this.#rumours = new RumourTable(this.#own, this.#members);
    this.#health = health;
    this.#clock = new WakingClock(timings.tickMs);
  }

  /** Which run of this node it is; goes into every ping and answer. */
  get incarnation(): number {
    return this.#own.incarnation;
  }

  /** By how much this node stretches its timeouts, as it doubts itself: 1 is not at all. */
  get timeoutFactor(): number {
    return this.#health.timeoutFactor;
  }

  /** New ones begin as suspect: nothing is known of them. */
  setMembers(peers: Iterable<PeerId>, now: number): void {
    const named = new Set(peers);
    for (const peer of this.#members.keys()) if (!named.has(peer)) this.#members.delete(peer);
    for (const peer of named) {
      if (peer === this.#own.peer || this.#members.has(peer)) continue;
      this.#members.set(peer, new PresenceMember(now, this.#clock.now));
    }
    this.#watched = this.#watchedBy(this.#watch);
  }

  /** Whom to ping; undefined: every member. After `setMembers`. */
  watch(watch: Watch | undefined, now: number): PresenceChange[] {
    const changes: PresenceChange[] = [];
    const watched = this.#watchedBy(watch);
    for (const [peer, member] of this.#members) {
      const before = this.#watched.has(peer);
      const after = watched.has(peer);
      if (after && !before) {
        member.quietSince = this.#clock.now;
        member.wasSeen = false;
        member.votes.clear();
      }
      // From now on this node goes by what is told, as all others do.
      const { latestRumour } = member;
      if (before && !after && latestRumour !== undefined && latestRumour.incarnation >= member.incarnation) {
        changes.push(...this.#applyRumour(peer, member, latestRumour, now));
      }
    }
    this.#watch = watch;
    this.#watched = watched;
    return changes;
  }

  has(peer: PeerId): boolean {
    return this.#members.has(peer);
  }

  isWatched(peer: PeerId): boolean {
    return this.#watched.has(peer);
  }

  stateOf(peer: PeerId): PresenceState | undefined {
    return this.#members.get(peer)?.state;
  }

  view(): Map<PeerId, PresenceEntry> {
    const entry = ({ state, since, lastSeen }: PresenceMember): PresenceEntry => ({ state, since, lastSeen });
    return new Map([...this.#members].map(([peer, member]) => [peer, entry(member)]));
  }

  /** Those that would have failed by now, but that a witness reaches: what is broken is the link. */
  unreached(): PeerId[] {
    const { failedMs } = this.#timings;
    return [...this.#watched].flatMap(([peer, member]) => {
      const isSilent =
        member.state === "suspect" && this.#silence(member) >= failedMs * this.#health.timeoutFactor;
      return isSilent && member.isBehindBrokenLink(this.#clock.now, this.#timings) ? [peer] : [];
    });
  }

  /** A sign of life from the peer itself. One of a run that said goodbye is late mail and is ignored. */
  seen(peer: PeerId, incarnation: number, now: number): PresenceChange[] {
    const member = this.#members.get(peer);
    if (member === undefined) return [];
    const { latestRumour } = member;
    if (latestRumour?.kind === "left" && incarnation <= latestRumour.incarnation) return [];
    member.incarnation = Math.max(member.incarnation, incarnation);
    member.lastPingIncarnation = incarnation;
    // Of many members all go by what is told: it says so itself, as it learns that others don't know.
    if (this.#watch === undefined && (latestRumour === undefined || latestRumour.incarnation < incarnation)) {
      member.latestRumour = { kind: "alive", peer, incarnation, witnesses: [] };
    }
    return this.#alive(peer, member, now);
  }

  /** A sign of life that doesn't tell of which run it is: nothing new of one that said goodbye. */
  heard(peer: PeerId, now: number): PresenceChange[] {
    const member = this.#members.get(peer);
    if (member === undefined || member.state === "left" || !this.isWatched(peer)) return [];
    return this.#alive(peer, member, now);
  }

  /** The peer said goodbye. */
  left(peer: PeerId, incarnation: number, now: number): PresenceChange[] {
    const member = this.#members.get(peer);
    if (member === undefined || incarnation < member.incarnation) return [];
    member.lastSeen = now;
    const rumour: Rumour = { kind: "left", peer, incarnation, witnesses: [] };
    if (supersedes(rumour, member.latestRumour)) this.#spread(member, rumour);
    return this.#enter(peer, member, "left", now, "the member announced its shutdown");
  }

  /** This node is about to end: it no longer refutes that it left. */
  leave(): void {
    this.#rumours.spread(this.#own.leave());
  }

  /** What this node testifies of a member. */
  testify(about: PeerId): Testimony {
    if (about === this.#own.peer) return true;
    const member = this.#members.get(about);
    if (member === undefined || !this.#observesDirectly(about, member)) return null;
    const isQuiet = this.#silence(member) >= this.#timings.reachedMs;
    if (!isQuiet && member.state === "alive") return true;
    return isQuiet && !this.#health.shouldAbstain ? false : null;
  }

  /** A witness answered whether it reaches the peer. */
  witnessed(about: PeerId, witness: PeerId, testimony: Testimony): void {
    this.#health.witness(true);
    if (testimony === null) return;
    this.#members.get(about)?.vote(witness, testimony, this.#clock.now, this.#timings.voteMs);
  }

  /** A witness did not answer in time: it tells nothing of others, but something of this node. */
  witnessSilent(): void {
    this.#health.witness(false);
  }

  /**
   * In pings to the peer: the incarnation in which it is told to be gone, for it to refute, or that it was known
   * in before it took a lower one; 0: of many members most don't know it, and it should say that it is there.
   */
  accusation(peer: PeerId): number | undefined {
    const member = this.#members.get(peer);
    if (member === undefined) return undefined;
    const { latestRumour, lastPingIncarnation, incarnation } = member;
    if (lastPingIncarnation !== undefined && lastPingIncarnation < incarnation) return incarnation;
    if (latestRumour === undefined) return this.#watch === undefined ? undefined : 0;
    return latestRumour.kind === "alive" ? undefined : latestRumour.incarnation;
  }

  /** Somebody takes this node for gone in that incarnation. */
  accused(incarnation: number): void {
    const answer = this.#own.refute(incarnation, this.#clock.now);
    if (answer !== undefined) this.#rumours.spread(answer);
  }

  /** A rumour came, from a member that heard or made it. `isPulled`: by a comparison, and not by gossip. */
  receiveRumour(rumour: Rumour, by: PeerId, now: number, isPulled = false): PresenceChange[] {
    if (rumour.peer === this.#own.peer) {
      const isMine = rumour.kind === "alive" && rumour.incarnation <= this.#own.incarnation;
      if (!isMine) this.accused(rumour.incarnation);
      return [];
    }
    const member = this.#members.get(rumour.peer);
    if (member === undefined || this.#watch === undefined) return [];
    const possible = this.#witnesses(rumour.peer).filter((peer) => peer !== by).length;
    const latestRumour = this.#rumours.downgradeUnwitnessed(
      rumour,
      Math.min(this.#timings.witnessesNeeded, possible),
    );
    if (!isPulled && latestRumour.kind === "failed") member.pulledAt = Number.NEGATIVE_INFINITY;
    if (!supersedes(latestRumour, member.latestRumour)) return [];
    if (isPulled && member.latestRumour !== undefined) member.pulledAt = this.#clock.now;
    this.#rumours.note(member, latestRumour, this.#clock.now);
    member.incarnation = Math.max(member.incarnation, latestRumour.incarnation);
    if (this.#observesDirectly(rumour.peer, member))
      return this.#applyRumourToObserved(rumour.peer, member, latestRumour, now);
    if (latestRumour.kind === "alive") member.lastSeen = now;
    return this.#applyRumour(rumour.peer, member, latestRumour, now);
  }

  /** Rumours to spread, once: take them after every call that may have made some. */
  takeRumours(): Rumour[] {
    return this.#rumours.take();
  }

  /** What is told of all, this node included, in parts, to compare with others'. */
  digests(): number[] {
    return this.#rumours.digests();
  }

  /** What is told of the members in these parts. */
  records(parts: ReadonlySet<number>): Rumour[] {
    return this.#rumours.records(parts);
  }

  /** A moment went by. */
  tick(now: number): { changes: PresenceChange[]; calls: WitnessCall[] } {
    this.#wake(now);
    const changes: PresenceChange[] = [];
    const calls: WitnessCall[] = [];
    for (const [peer, member] of this.#watched) {
      if (member.state !== "alive" || !this.#observesDirectly(peer, member) || !this.#isSilent(member))
        continue;
      changes.push(...this.#enter(peer, member, "suspect", now, "the member does not answer"));
    }
    for (const peer of [...this.#mayRefute]) {
      const member = this.#members.get(peer);
      this.#mayRefute.delete(peer);
      if (member?.latestRumour === undefined || this.#observesDirectly(peer, member)) continue;
      changes.push(...this.#applyRumour(peer, member, member.latestRumour, now));
    }
    // After all silent ones are suspect: they are no witnesses.
    for (const [peer, member] of this.#watched) {
      // Of many members one that is taken for gone hears of it, and refutes it.
      if (this.#watch === undefined && (member.state === "failed" || member.state === "left")) {
        const facts = { awake: this.#clock.now, now, members: this.#members, timings: this.#timings };
        changes.push(...this.#revertIfReached(peer, member, now));
        calls.push(
          ...this.#askWitnesses(peer, member, witnessesForOffline(member, this.#witnesses(peer), facts)),
        );
        continue;
      }
      if (member.state !== "suspect" || !this.#observesDirectly(peer, member) || !this.#isSilent(member))
        continue;
      const possible = this.#witnesses(peer);
      const verdict = verdictOn(peer, member, {
        awake: this.#clock.now,
        timeoutFactor: this.#health.timeoutFactor,
        witnesses: possible.length,
        timings: this.#timings,
      });
      if (verdict === undefined) {
        calls.push(...this.#askWitnesses(peer, member, possible));
        this.#spreadSuspicion(peer, member, possible.length);
        continue;
      }
      if (supersedes(verdict.rumour, member.latestRumour)) this.#spread(member, verdict.rumour);
      changes.push(...this.#enter(peer, member, verdict.to, now, verdict.reason));
    }
    return { changes, calls };
  }

  #wake(now: number): void {
    const { intervalMs } = this.#timings;
    const lateMs = this.#clock.tick(now);
    if (lateMs > 0) this.#health.late(lateMs / intervalMs);
    if (this.#clock.now - this.#roundAt < intervalMs) return;
    this.#roundAt = this.#clock.now;
    const { reachedMs, aloneMs } = this.#timings;
    // Long gone, or never there: no fault of this node's.
    const watched = [...this.#watched.values()].filter(
      (member) =>
        (member.state === "alive" || member.state === "suspect") &&
        member.wasSeen &&
        this.#silence(member) < aloneMs,
    );
    const quiet = watched.filter((member) => this.#silence(member) >= reachedMs).length;
    this.#health.round({ watched: watched.length, quiet });
  }

  /** Goes by its own eyes. Until it has seen a member, as their link is being made, it believes others. */
  #observesDirectly(peer: PeerId, member: PresenceMember): boolean {
    return this.isWatched(peer) && (member.wasSeen || this.#silence(member) >= this.#timings.aloneMs);
  }

  #watchedBy(watch: Watch | undefined): ReadonlyMap<PeerId, PresenceMember> {
    if (watch === undefined) return this.#members;
    return new Map([...this.#members].filter(([peer]) => watch.peers.has(peer)));
  }

  #silence(member: PresenceMember): number {
    return this.#clock.now - member.quietSince;
  }

  #isSilent(member: PresenceMember): boolean {
    return this.#silence(member) >= this.#timings.suspectMs * this.#health.suspicionTimeoutFactor;
  }

  #alive(peer: PeerId, member: PresenceMember, now: number): PresenceChange[] {
    member.lastSeen = now;
    member.quietSince = this.#clock.now;
    member.wasSeen = true;
    return this.#enter(peer, member, "alive", now, "it answers");
  }

  /** Those that could testify: who watches the peer, and is there. */
  #witnesses(about: PeerId): PeerId[] {
    const all = this.#watch === undefined ? this.#members.keys() : this.#watch.watchersOf(about);
    return [...all].filter((peer) => peer !== about && this.#members.get(peer)?.state === "alive");
  }

  /** One word is too little: a witness that stood still goes on for `reachedMs` to reach one that died meanwhile. */
  #revertIfReached(peer: PeerId, member: PresenceMember, now: number): PresenceChange[] {
    if (!member.isReachedFor(this.#timings.reachedMs)) return [];
    member.latestRumour = { kind: "suspect", peer, incarnation: member.incarnation, witnesses: [] };
    return this.#enter(peer, member, "suspect", now, "the member is still reachable from another member");
  }

  #askWitnesses(about: PeerId, member: PresenceMember, possible: readonly PeerId[]): WitnessCall[] {
    if (possible.length === 0 || this.#clock.now - member.askedAt < this.#timings.askMs) return [];
    member.askedAt = this.#clock.now;
    return [{ about, witnesses: member.nextWitnesses(possible, maxWitnessesAsked) }];
  }

  /** Tell all of a suspicion, as soon as one witness shares it. Who doubts itself keeps it to itself. */
  #spreadSuspicion(peer: PeerId, member: PresenceMember, possible: number): void {
    if (this.#watch === undefined || this.#health.shouldAbstain) return;
    const accusers = member.accusers(this.#clock.now, this.#timings.voteMs);
    if (accusers === undefined || accusers.length < Math.min(1, possible)) return;
    const { incarnation } = member;
    const rumour: Rumour = { kind: "suspect", peer, incarnation, witnesses: accusers };
    if (supersedes(rumour, member.latestRumour)) this.#spread(member, rumour);
  }

  /**
   * What is told of one that this node does not see. A verdict out of the blue comes from a part of the network
   * that was cut off, and the refutation is mostly on its way.
   */
  #applyRumour(peer: PeerId, member: PresenceMember, latestRumour: Rumour, now: number): PresenceChange[] {
    const { refuteMs, slowRefuteMs } = this.#timings;
    const refuteUntil = Math.max(member.accusedAt + refuteMs, member.pulledAt + slowRefuteMs);
    const mayRefute = latestRumour.kind === "failed" && this.#clock.now < refuteUntil;
    if (!mayRefute || member.state === "failed") {
      return this.#enter(peer, member, latestRumour.kind, now, "other members reported this state");
    }
    this.#mayRefute.add(peer);
    return this.#enter(peer, member, "suspect", now, "other members report that the member has failed");
  }

  #applyRumourToObserved(
    peer: PeerId,
    member: PresenceMember,
    latestRumour: Rumour,
    now: number,
  ): PresenceChange[] {
    switch (latestRumour.kind) {
      case "alive":
        return this.#alive(peer, member, now);
      case "left":
        return this.#enter(peer, member, "left", now, "the member announced its shutdown");
      case "suspect":
      case "failed":
        // Its own silence decides, at the next tick: who hears it right now knows better.
        return [];
    }
  }

  #spread(member: PresenceMember, rumour: Rumour): void {
    this.#rumours.note(member, rumour, this.#clock.now);
    if (this.#watch !== undefined) this.#rumours.spread(rumour);
  }

  #enter(
    peer: PeerId,
    member: PresenceMember,
    to: PresenceState,
    now: number,
    reason: string,
  ): PresenceChange[] {
    const from = member.state;
    if (from === to) return [];
    if (to === "failed" || to === "left") member.votes.clear();
    member.state = to;
    member.since = now;
    return [{ peer, from, to, reason }];
  }
}
