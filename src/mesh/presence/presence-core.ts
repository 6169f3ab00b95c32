import type { PeerId } from "#ids/ids.ts";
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
 * The failure detector, as a state machine without timers or network. A member's silence is measured on the waking
 * clock, which pauses while this node is stopped and slows down while this node is overloaded. Local delays are
 * therefore not blamed on other members.
 *
 * In a small cluster, this node monitors every member itself, and asks other members only to confirm a failure. In a
 * large cluster (see `watch`), this node monitors only a few members, and learns the presence of all other members from
 * rumours.
 *
 * A slow link would show a failure late. The first member that misses another therefore raises an alarm, which makes
 * the others ping that member. An alarm is no verdict: each node still decides from its own link and its witnesses.
 */
export class PresenceCore {
  readonly #timings: PresenceTimings;
  readonly #own: OwnIncarnation;
  readonly #members = new Map<PeerId, PresenceMember>();
  readonly #health: LocalHealth;
  readonly #clock: WakingClock;
  /** The members that this node monitors itself: all members in a small cluster, and only a few in a large cluster. */
  #watched: ReadonlyMap<PeerId, PresenceMember> = this.#members;
  #watch: Watch | undefined;
  readonly #rumours: RumourTable;
  /** The members that are rumoured to have failed, but that still have time to refute the rumour. */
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

  /** Whether this node's own timer has recently been late. */
  get isLate(): boolean {
    return this.#health.suspicionTimeoutFactor > 1;
  }

  /** Sets the list of members. A new member starts as `suspect`, because nothing is known about it. */
  setMembers(peers: Iterable<PeerId>, now: number): void {
    const named = new Set(peers);
    const quietSince = this.#clock.now + (this.#members.size === 0 ? 0 : this.#timings.joinMs);
    for (const peer of this.#members.keys()) if (!named.has(peer)) this.#members.delete(peer);
    for (const peer of named) {
      if (peer === this.#own.peer || this.#members.has(peer)) continue;
      this.#members.set(peer, new PresenceMember(now, quietSince));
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
        member.quietSince = Math.max(member.quietSince, this.#clock.now);
        member.wasSeen = false;
        member.alarmedAt = undefined;
        member.votes.clear();
      }
      // If this node stops monitoring the member, it has only rumours to go by, so apply the latest rumour about the
      // member.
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
   * The members whose link to this node is broken. Such a member has been silent for long enough to count as failed,
   * but a witness still reaches it. In a small cluster, a member is left out for some seconds after a clean restart,
   * because it may connect to the witness before it connects to this node.
   */
  unreached(): PeerId[] {
    const { failedMs, aloneMs } = this.#timings;
    return [...this.#watched].flatMap(([peer, member]) => {
      if (this.#clock.now - member.restartedAt < aloneMs * this.#health.timeoutFactor) return [];
      const isSilent =
        member.state === "suspect" && this.#silence(member) >= failedMs * this.#health.timeoutFactor;
      return isSilent && member.isBehindBrokenLink(this.#clock.now, this.#timings) ? [peer] : [];
    });
  }

  /**
   * Records a ping or a ping reply from the peer. If the peer has already announced its shutdown in this incarnation,
   * the message was merely delayed and is ignored.
   */
  seen(peer: PeerId, incarnation: number, now: number): PresenceChange[] {
    const member = this.#members.get(peer);
    if (member === undefined) return [];
    const { latestRumour } = member;
    if (latestRumour?.kind === "left" && incarnation <= latestRumour.incarnation) return [];
    member.missedIncarnation = incarnation < member.incarnation ? member.incarnation : undefined;
    member.incarnation = Math.max(member.incarnation, incarnation);
    // In a small cluster, treat the ping as an `alive` rumour about the peer. In a large cluster, do not, because
    // `latestRumour` must there reflect only what was gossiped. No information is lost: this node's pings tell the peer
    // if this node has no rumour about it, and the peer then gossips that it is alive.
    if (this.#watch === undefined && (latestRumour === undefined || latestRumour.incarnation < incarnation)) {
      member.latestRumour = { kind: "alive", peer, incarnation, witnesses: [] };
    }
    return this.#alive(peer, member, now);
  }

  /**
   * Records a heartbeat from the peer as a sign of life. The heartbeat is ignored if the peer has announced its
   * shutdown. A heartbeat carries no incarnation number, so it cannot show that the peer has restarted since then.
   * `intervals` is the number of intervals until the peer's next heartbeat.
   */
  heard(peer: PeerId, now: number, intervals = 1): PresenceChange[] {
    const member = this.#members.get(peer);
    if (member === undefined) return [];
    // The pause counts even if the heartbeat does not, because a ping may make the member `alive` a moment later.
    member.pausesUntil = this.#clock.now + (intervals - 1) * this.#timings.intervalMs;
    return member.state === "left" || !this.isWatched(peer) ? [] : this.#alive(peer, member, now);
  }

  /** Handles another member's alarm that the peer has fallen silent. */
  alarmed(peer: PeerId): void {
    const member = this.#watched.get(peer);
    if (member?.wasSeen) member.alarmedAt ??= this.#clock.now;
  }

  /** Whether the peer must be pinged, because it is in a pause while another member misses it. */
  isInDoubt(peer: PeerId): boolean {
    const member = this.#members.get(peer);
    if (member === undefined || member.pausesUntil <= member.heardAt) return false;
    return member.isAskedAbout || member.alarmedAt !== undefined;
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

  /**
   * This node's answer, as a witness, to whether it reaches a member. During the member's pause this node may not know,
   * and finds out for the next request.
   */
  testify(about: PeerId): Testimony {
    if (about === this.#own.peer) return true;
    const member = this.#members.get(about);
    if (member === undefined || !this.#observesDirectly(about, member)) return null;
    member.isAskedAbout = true;
    const { reachedMs } = this.#timings;
    if (member.state === "alive" && this.#clock.now - member.heardAt < reachedMs) return true;
    const isQuiet = this.#silence(member) >= reachedMs;
    return isQuiet && !this.#health.shouldAbstain ? false : null;
  }

  /** Records a witness's answer to whether it reaches the member `about`. */
  witnessed(about: PeerId, witness: PeerId, testimony: Testimony): void {
    this.#health.witness(true);
    this.#members.get(about)?.vote(witness, testimony, this.#clock.now, this.#timings.voteMs);
  }

  /**
   * Records that a witness did not answer in time. The timeout worsens this node's local health, and is no evidence
   * against the member that the witness was asked about.
   */
  witnessSilent(): void {
    this.#health.witness(false);
  }

  /**
   * Returns the value for the field `accused` in a ping to the peer. That field names an incarnation that the peer must
   * refute by announcing a higher one.
   * - If the peer's last ping had a lower incarnation than was known by then, the value is that known incarnation.
   * - If the peer is rumoured to be down, the value is the incarnation in that rumour.
   * - In a large cluster, the value is 0 if this node has no rumour about the peer. That asks the peer to announce
   *   itself.
   * - The value is undefined if the peer has nothing to refute.
   */
  accusation(peer: PeerId): number | undefined {
    const member = this.#members.get(peer);
    if (member === undefined) return undefined;
    const { latestRumour, missedIncarnation } = member;
    if (missedIncarnation !== undefined) return missedIncarnation;
    if (latestRumour === undefined) return this.#watch === undefined ? undefined : 0;
    return latestRumour.kind === "alive" ? undefined : latestRumour.incarnation;
  }

  /** Handles another member's report that this node is down in the given incarnation. */
  accused(incarnation: number): void {
    const answer = this.#own.refute(incarnation, this.#clock.now);
    if (answer !== undefined) this.#rumours.spread(answer);
  }

  /**
   * Handles a rumour that the member `by` has created or forwarded. `isPulled` means that the rumour did not arrive by
   * gossip, but was fetched when this node compared its presence view with a neighbour.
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
   * Digests of the presence of all members, including this node, for comparing views with a neighbour. The members are
   * hashed into groups, and each group has one digest.
   */
  digests(): number[] {
    return this.#rumours.digests();
  }

  /**
   * The latest rumour about each member in the given hash groups. `parts` holds indexes into the result of `digests`.
   */
  records(parts: ReadonlySet<number>): Rumour[] {
    return this.#rumours.records(parts);
  }

  /** Advances the clock, and returns the state changes, the witness requests to send and the alarms to raise. */
  tick(now: number): { changes: PresenceChange[]; calls: WitnessCall[]; alarms: PeerId[] } {
    this.#wake(now);
    const changes: PresenceChange[] = [];
    const calls: WitnessCall[] = [];
    const alarms: PeerId[] = [];
    for (const [peer, member] of this.#watched) {
      member.applyAlarm(this.#clock.now, this.#timings, this.#health.suspicionTimeoutFactor);
      if (member.state !== "alive" || !this.#observesDirectly(peer, member) || !this.#isSilent(member))
        continue;
      if (member.alarmedAt === undefined && !this.#health.shouldAbstain) alarms.push(peer);
      changes.push(...this.#enter(peer, member, "suspect", now, "the member does not answer"));
    }
    for (const peer of [...this.#mayRefute]) {
      const member = this.#members.get(peer);
      this.#mayRefute.delete(peer);
      if (member?.latestRumour === undefined || this.#observesDirectly(peer, member)) continue;
      changes.push(...this.#applyRumour(peer, member, member.latestRumour, now));
    }
    // This loop must run after all silent members have been marked `suspect`, so that no silent member is chosen as a
    // witness.
    for (const [peer, member] of this.#watched) {
      // In a small cluster, keep asking witnesses about offline members, in case only the link to this node is broken.
      // A large cluster does not need that, because a live member hears the rumour of its failure and refutes it.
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
        // Poor local health postpones the verdict, and an answer that has expired by then would only cause work.
        const { failedMs, voteMs } = this.#timings;
        if (this.#silence(member) >= failedMs * this.#health.timeoutFactor - voteMs)
          calls.push(...this.#askWitnesses(peer, member, possible));
        this.#spreadSuspicion(peer, member, possible.length);
        continue;
      }
      if (supersedes(verdict.rumour, member.latestRumour)) this.#spread(member, verdict.rumour);
      changes.push(...this.#enter(peer, member, verdict.to, now, verdict.reason));
    }
    return { changes, calls, alarms };
  }

  #wake(now: number): void {
    const { intervalMs } = this.#timings;
    const lateMs = this.#clock.tick(now);
    if (lateMs > 0) this.#health.late(lateMs / intervalMs);
    if (this.#clock.now - this.#roundAt < intervalMs) return;
    this.#roundAt = this.#clock.now;
    const { reachedMs, aloneMs } = this.#timings;
    // If many members fall silent at once, the fault is probably on this node, which worsens its local health. Do not
    // count members that this node has never heard from, or that have been silent for a long time. Their silence says
    // nothing about this node.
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
   * Whether this node determines the member's presence itself, instead of relying on rumours. That is the case for a
   * monitored member, once this node has heard from the member or has waited `aloneMs` to hear from it.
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
    member.hear(now, this.#clock.now);
    return this.#enter(peer, member, "alive", now, "it answers");
  }

  /** The possible witnesses: the members that monitor the peer and are alive. */
  #witnesses(about: PeerId): PeerId[] {
    const all = this.#watch === undefined ? this.#members.keys() : this.#watch.watchersOf(about);
    return [...all].filter((peer) => peer !== about && this.#members.get(peer)?.state === "alive");
  }

  /**
   * Changes an offline member back to `suspect` if a witness has continuously reported for longer than `reachedMs` that
   * it reaches the member. A single report is not enough, because a witness can be wrong for up to `reachedMs`. That
   * happens if the witness's daemon was paused and the member died during the pause.
   */
  #revertIfReached(peer: PeerId, member: PresenceMember, now: number): PresenceChange[] {
    if (!member.isReachedFor(this.#timings.reachedMs)) return [];
    if (member.state === "left") member.restartedAt = this.#clock.now;
    member.latestRumour = { kind: "suspect", peer, incarnation: member.incarnation, witnesses: [] };
    return this.#enter(peer, member, "suspect", now, "the member is still reachable from another member");
  }

  #askWitnesses(about: PeerId, member: PresenceMember, possible: readonly PeerId[]): WitnessCall[] {
    if (possible.length === 0 || this.#clock.now - member.askedAt < this.#timings.askMs) return [];
    member.askedAt = this.#clock.now;
    return [{ about, witnesses: member.nextWitnesses(possible, maxWitnessesAsked) }];
  }

  /**
   * In a large cluster, gossips that a member is `suspect` once a witness has also failed to reach the member. A node
   * with poor local health does not gossip its suspicions.
   */
  #spreadSuspicion(peer: PeerId, member: PresenceMember, possible: number): void {
    if (this.#watch === undefined || this.#health.shouldAbstain) return;
    const accusers = member.accusers(this.#clock.now, this.#timings.voteMs);
    if (accusers === undefined || accusers.length < Math.min(1, possible)) return;
    const { incarnation } = member;
    const rumour: Rumour = { kind: "suspect", peer, incarnation, witnesses: accusers };
    if (supersedes(rumour, member.latestRumour)) this.#spread(member, rumour);
  }

  /**
   * Applies a rumour about a member that this node does not monitor itself. If a `failed` rumour was not preceded by a
   * `suspect` rumour, it usually comes from the other side of a partition that has just healed. The member then counts
   * only as `suspect` until it has had time to refute the rumour.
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
        // Ignore the rumour, because this node monitors the member itself. The next tick decides from how long the
        // member has been silent.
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
    if (to === "failed" || to === "left") {
      member.votes.clear();
      member.undecided.clear();
    }
    member.state = to;
    member.since = now;
    return [{ peer, from, to, reason }];
  }
}
