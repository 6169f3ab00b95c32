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
 * The failure detector, as a state machine without timers or network. Silence is measured on a waking clock, which
 * pauses while this node is stopped and slows down while it is overloaded, so that local delays are not blamed on
 * others.
 *
 * In a small cluster, this node monitors every member, and uses other members only as witnesses. In a large cluster
 * (see `watch`), it monitors a few members, and for the rest it accepts the conclusions of their watchers.
 */
export class PresenceCore {
  readonly #timings: PresenceTimings;
  readonly #own: OwnIncarnation;
  readonly #members = new Map<PeerId, PresenceMember>();
  readonly #health: LocalHealth;
  readonly #clock: WakingClock;
  /** The members that this node monitors: all of them, or only a few in a large cluster. */
  #watched: ReadonlyMap<PeerId, PresenceMember> = this.#members;
  #watch: Watch | undefined;
  readonly #rumours: RumourTable;
  /** The members that others report as failed, but that still have time to refute it. */
  readonly #mayRefute = new Set<PeerId>();
  #roundAt = 0;

  constructor(timings: PresenceTimings, self: PresenceSelf, health: LocalHealth = new LocalHealth()) {
    this.#timings = timings;
    this.#own = new OwnIncarnation(self, timings.announceMs);
    this.#rumours = new RumourTable(this.#own, this.#members);
    this.#health = health;
    this.#clock = new WakingClock(timings.tickMs);
  }

  /** This node's incarnation number, which is included in every ping and reply. */
  get incarnation(): number {
    return this.#own.incarnation;
  }

  /** The factor by which poor local health lengthens this node's timeouts. It is 1 on a healthy node. */
  get timeoutFactor(): number {
    return this.#health.timeoutFactor;
  }

  /** Sets the list of members. A new member starts as `suspect`, because nothing is known about it. */
  setMembers(peers: Iterable<PeerId>, now: number): void {
    const named = new Set(peers);
    for (const peer of this.#members.keys()) if (!named.has(peer)) this.#members.delete(peer);
    for (const peer of named) {
      if (peer === this.#own.peer || this.#members.has(peer)) continue;
      this.#members.set(peer, new PresenceMember(now, this.#clock.now));
    }
    this.#watched = this.#watchedBy(this.#watch);
  }

  /** Sets the members to monitor, or all members if `watch` is undefined. Call after `setMembers`. */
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
      // This node no longer monitors the member, so it adopts the latest rumour, as all other non-watchers do.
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

  /**
   * The members that are silent here for long enough to have failed, but that a witness reaches. Only the link is
   * broken.
   */
  unreached(): PeerId[] {
    const { failedMs } = this.#timings;
    return [...this.#watched].flatMap(([peer, member]) => {
      const isSilent =
        member.state === "suspect" && this.#silence(member) >= failedMs * this.#health.timeoutFactor;
      return isSilent && member.isBehindBrokenLink(this.#clock.now, this.#timings) ? [peer] : [];
    });
  }

  /**
   * Records a ping or a reply from the peer. One from an incarnation that has announced its shutdown is ignored as
   * delayed.
   */
  seen(peer: PeerId, incarnation: number, now: number): PresenceChange[] {
    const member = this.#members.get(peer);
    if (member === undefined) return [];
    const { latestRumour } = member;
    if (latestRumour?.kind === "left" && incarnation <= latestRumour.incarnation) return [];
    member.incarnation = Math.max(member.incarnation, incarnation);
    member.lastPingIncarnation = incarnation;
    // In a large cluster, only gossip sets the rumour. The member announces itself once it learns that others do not
    // know it.
    if (this.#watch === undefined && (latestRumour === undefined || latestRumour.incarnation < incarnation)) {
      member.latestRumour = { kind: "alive", peer, incarnation, witnesses: [] };
    }
    return this.#alive(peer, member, now);
  }

  /** Records a heartbeat. A heartbeat has no incarnation number, so it cannot revive a member that has left. */
  heard(peer: PeerId, now: number): PresenceChange[] {
    const member = this.#members.get(peer);
    if (member === undefined || member.state === "left" || !this.isWatched(peer)) return [];
    return this.#alive(peer, member, now);
  }

  /** Records that the peer has announced its shutdown. */
  left(peer: PeerId, incarnation: number, now: number): PresenceChange[] {
    const member = this.#members.get(peer);
    if (member === undefined || incarnation < member.incarnation) return [];
    member.lastSeen = now;
    const rumour: Rumour = { kind: "left", peer, incarnation, witnesses: [] };
    if (supersedes(rumour, member.latestRumour)) this.#spread(member, rumour);
    return this.#enter(peer, member, "left", now, "the member announced its shutdown");
  }

  /** Announces this node's shutdown. From then on, it no longer refutes that it has left. */
  leave(): void {
    this.#rumours.spread(this.#own.leave());
  }

  /** This node's answer, as a witness, to whether it reaches a member. */
  testify(about: PeerId): Testimony {
    if (about === this.#own.peer) return true;
    const member = this.#members.get(about);
    if (member === undefined || !this.#observesDirectly(about, member)) return null;
    const isQuiet = this.#silence(member) >= this.#timings.reachedMs;
    if (!isQuiet && member.state === "alive") return true;
    return isQuiet && !this.#health.shouldAbstain ? false : null;
  }

  /** Records a witness's answer to whether it reaches the member `about`. */
  witnessed(about: PeerId, witness: PeerId, testimony: Testimony): void {
    this.#health.witness(true);
    if (testimony === null) return;
    this.#members.get(about)?.vote(witness, testimony, this.#clock.now, this.#timings.voteMs);
  }

  /**
   * Records that a witness did not answer in time. That counts against this node's own health, and not against any
   * suspect.
   */
  witnessSilent(): void {
    this.#health.witness(false);
  }

  /**
   * The value of `accused` for pings to the peer, or undefined if it has nothing to refute. The value is the
   * incarnation in which the peer is rumoured to be down, or its highest known incarnation if it now uses a lower one.
   * In a large cluster, 0 means that no rumour about the peer is known, and asks it to announce itself.
   */
  accusation(peer: PeerId): number | undefined {
    const member = this.#members.get(peer);
    if (member === undefined) return undefined;
    const { latestRumour, lastPingIncarnation, incarnation } = member;
    if (lastPingIncarnation !== undefined && lastPingIncarnation < incarnation) return incarnation;
    if (latestRumour === undefined) return this.#watch === undefined ? undefined : 0;
    return latestRumour.kind === "alive" ? undefined : latestRumour.incarnation;
  }

  /** Handles another member's report that this node is down in the given incarnation. */
  accused(incarnation: number): void {
    const answer = this.#own.refute(incarnation, this.#clock.now);
    if (answer !== undefined) this.#rumours.spread(answer);
  }

  /**
   * Handles a rumour that the member `by` has created or forwarded. `isPulled` means that it came from a comparison
   * instead of gossip.
   */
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

  /** Returns and clears the rumours to spread. Call it after every method that may have created some. */
  takeRumours(): Rumour[] {
    return this.#rumours.take();
  }

  /**
   * The digests of all members' states, including this node's, for comparison with another member. There is one per
   * partition.
   */
  digests(): number[] {
    return this.#rumours.digests();
  }

  /** The latest rumours about the members in these partitions. */
  records(parts: ReadonlySet<number>): Rumour[] {
    return this.#rumours.records(parts);
  }

  /** Advances the clock, and returns the state changes and the witness requests to send. */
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
    // This loop runs after all silent members have become suspect, so that none of them is chosen as a witness.
    for (const [peer, member] of this.#watched) {
      // Recheck offline members only in a small cluster. In a large one, a live member hears the rumour and refutes it.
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
    // Members that were never seen, or have been silent for a long time, say nothing about this node's health.
    const watched = [...this.#watched.values()].filter(
      (member) =>
        (member.state === "alive" || member.state === "suspect") &&
        member.wasSeen &&
        this.#silence(member) < aloneMs,
    );
    const quiet = watched.filter((member) => this.#silence(member) >= reachedMs).length;
    this.#health.round({ watched: watched.length, quiet });
  }

  /**
   * Whether this node decides the member's state from its own observations. It relies on rumours until it has seen the
   * member, or has waited `aloneMs` for their link.
   */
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

  /** The possible witnesses: the members that monitor the peer and are alive. */
  #witnesses(about: PeerId): PeerId[] {
    const all = this.#watch === undefined ? this.#members.keys() : this.#watch.watchersOf(about);
    return [...all].filter((peer) => peer !== about && this.#members.get(peer)?.state === "alive");
  }

  /**
   * Makes an offline member suspect again if a witness keeps reaching it. One report is not enough, because a witness
   * that was paused reports for `reachedMs` that it reaches a member that died during the pause.
   */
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

  /** Gossips a suspicion once one witness confirms it. A node with poor local health spreads no suspicions. */
  #spreadSuspicion(peer: PeerId, member: PresenceMember, possible: number): void {
    if (this.#watch === undefined || this.#health.shouldAbstain) return;
    const accusers = member.accusers(this.#clock.now, this.#timings.voteMs);
    if (accusers === undefined || accusers.length < Math.min(1, possible)) return;
    const { incarnation } = member;
    const rumour: Rumour = { kind: "suspect", peer, incarnation, witnesses: accusers };
    if (supersedes(rumour, member.latestRumour)) this.#spread(member, rumour);
  }

  /**
   * Applies a rumour about a member that this node does not observe directly. A `failed` rumour without an earlier
   * suspicion usually comes from a partition that has just healed, so the member gets time to refute it.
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
        // Ignore the rumour. This node observes the member itself, so its own measure of silence decides at the next
        // tick.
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
