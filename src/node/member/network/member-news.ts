import type { CephStatus } from "#ceph/command/commands.ts";
import { kinds } from "#control/decisions.ts";
import type { EntryId, PeerId } from "#ids/ids.ts";
import { fieldsOf, isObject, type Json } from "#ids/json.ts";
import { SlowDisks } from "../facts/slow-disks.ts";
import type { MemberContext } from "../member-context.ts";

/**
 * A gossip message that only prompts the other members to refresh their view of Ceph or of the lease, or prompts the
 * leader to retry its failed decisions.
 */
type Hint = "ceph" | "lease" | "retry";

/** A voter stops counting after this many polls in a row, because a starting daemon runs no etcd for a moment. */
const stoppedAfterPolls = 2;

/** The short notices that members gossip to each other and never store: hints, lost etcd data, and slow or full disks. */
export class MemberNews {
  readonly slowDisks = new SlowDisks(() => this.#member.deps.steadyNow());
  readonly fullDisks = new Set<PeerId>();
  readonly #member: MemberContext;
  /**
   * The members that have reported the loss of their etcd data. Each maps to the ID of the last decision that had made
   * it a voter when its report arrived. A later such decision means that the member's etcd has been replaced.
   */
  readonly #losses = new Map<PeerId, EntryId | undefined>();
  /** For each voter, the number of consecutive polls in which it did not vote. */
  readonly #missedVotes = new Map<PeerId, number>();
  #cephEpochs: string | undefined;
  #cephChanges = 0;

  constructor(member: MemberContext) {
    this.#member = member;
  }

  /**
   * The voters that have reported the loss of their etcd data, and whose etcd the leader must therefore replace. A
   * voter withdraws its report by gossip after the replacement, but that message can be lost. So a report is also
   * ignored once the journal shows the replacement. Otherwise the leader would replace the new etcd too.
   */
  get lostVoters(): ReadonlySet<PeerId> {
    return new Set([...this.#losses.keys()].filter((peer) => this.#isLost(peer)));
  }

  /** The voters that are online but do not vote, because their etcd is lost, is not running or does not answer. */
  get stoppedVoters(): ReadonlySet<PeerId> {
    if (this.#losses.size === 0 && this.#missedVotes.size === 0) return new Set();
    const { self, presence } = this.#member;
    const isStopped = (peer: PeerId): boolean =>
      (this.#isLost(peer) || (this.#missedVotes.get(peer) ?? 0) >= stoppedAfterPolls) &&
      (peer === self || presence.stateOf(peer) === "alive");
    return new Set(this.#member.voters().filter(isStopped));
  }

  /** Whether this member's etcd runs and answers. */
  get isVoting(): boolean {
    const { voter, quorum } = this.#member;
    return voter.votes && !quorum.ownSilent;
  }

  /** Whether the last poll of this voter found that it did not vote. */
  hasMissedVote(peer: PeerId): boolean {
    return this.#missedVotes.has(peer);
  }

  /** Notes whether a polled member votes. */
  votePolled(peer: PeerId, votes: boolean): void {
    if (votes || !this.#member.voters().includes(peer)) this.#missedVotes.delete(peer);
    else this.#missedVotes.set(peer, (this.#missedVotes.get(peer) ?? 0) + 1);
  }

  /** A counter that increases with every change of Ceph's maps that this node learns of. */
  get cephChanges(): number {
    return this.#cephChanges;
  }

  cephChanged(): void {
    this.#cephChanges += 1;
    this.#member.wake("ceph");
  }

  /**
   * Called with the map epochs after each read of Ceph's status. A new epoch counts as a change in Ceph, because the
   * gossip message that announced the change may have been lost.
   */
  epochsSeen({ monitors, osds }: CephStatus["epochs"]): void {
    const before = this.#cephEpochs;
    this.#cephEpochs = `${monitors} ${osds}`;
    if (before !== undefined && before !== this.#cephEpochs) this.cephChanged();
  }

  /**
   * The information that this member gossips about itself: whether it has lost its etcd data, the nodes in its lobby,
   * and the number of its newest relayed event. Other members poll this in case they have missed the gossip. The poll
   * also shows them whether this member votes, and whether its system disk is slow or full.
   */
  own(): Json {
    const { self, lobby, relay } = this.#member;
    return {
      lost: this.#losses.has(self),
      votes: this.isVoting,
      slowDisk: this.slowDisks.of(self),
      fullDisk: this.fullDisks.has(self),
      neighbours: lobby.answer(),
      eventHead: relay.head,
    };
  }

  hint(what: Hint): void {
    this.#gossip({ hint: what });
  }

  requestRetry(): void {
    this.#member.voter.retrySoon();
    this.hint("retry");
  }

  reportSlowDisk(flushMs: number | null): void {
    const { self, deps } = this.#member;
    if (flushMs === null && this.slowDisks.of(self) === null) return;
    const slowDisk = flushMs === null ? null : { flushMs, seconds: 0 };
    this.slowDisks.heard(self, slowDisk);
    if (flushMs === null) deps.log.info("the system disk no longer counts as slow");
    else deps.log.warn({ flushMs }, "the system disk is slow");
    this.#gossip({ slowDisk });
  }

  reportFullDisk(fullDisk: boolean): void {
    const { self } = this.#member;
    if (fullDisk === this.fullDisks.has(self)) return;
    this.fullDiskHeard(self, fullDisk);
    this.#gossip({ fullDisk });
  }

  /** Anything but `true` means that the disk is not full. */
  fullDiskHeard(peer: PeerId, report: unknown): void {
    if (report === true) this.fullDisks.add(peer);
    else this.fullDisks.delete(peer);
  }

  /** Handles a gossip message that is a hint, a report about a system disk, or another member's event. */
  eventHeard(from: PeerId, body: Json): void {
    const { cephView, quorum, relay } = this.#member;
    const { hint, slowDisk, fullDisk } = fieldsOf(body);
    if (hint === "ceph") {
      cephView.refresh();
      this.cephChanged();
    } else if (hint === "lease") quorum.refresh();
    else if (hint === "retry") this.#member.voter.retrySoon();
    else if (slowDisk !== undefined) this.slowDisks.heard(from, slowDisk);
    else if (fullDisk !== undefined) this.fullDiskHeard(from, fullDisk);
    else relay.receive(from, body);
  }

  voteHeard(from: PeerId, body: Json): void {
    if (!isObject(body)) return;
    const before = this.#isLost(from);
    if (body.lost === true) this.#losses.set(from, this.#lastVote(from));
    else this.#losses.delete(from);
    if (this.#losses.has(from) === before) return;
    if (!before) this.#member.clusterEvents.voterLost(from);
    this.#member.wake("seat");
  }

  #gossip(news: Record<string, Json>): void {
    this.#member.mesh.publish("events", { v: 1, ...news }).catch(() => undefined);
  }

  #isLost(peer: PeerId): boolean {
    return this.#losses.has(peer) && this.#losses.get(peer) === this.#lastVote(peer);
  }

  #lastVote(peer: PeerId): EntryId | undefined {
    return this.#member.journal
      .entries()
      .findLast(({ kind, agent, state }) => kind === kinds.voter && agent === peer && state === "done")?.id;
  }
}
