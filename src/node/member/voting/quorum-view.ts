import { z } from "zod";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { withDeadline } from "#process/deadline.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import type { JournalRecord } from "#state/journal/types.ts";

const reportSchema = z.object({
  holder: z.custom<PeerId>(isPeerId).nullable(),
  epoch: z.int().nullable(),
  ok: z.boolean(),
});
/**
 * Whether there is a quorum (`ok`) and which voter is the leader (`holder`), as far as this node knows. Members
 * exchange this record, so its keys are wire names.
 */
export type QuorumReport = Readonly<z.infer<typeof reportSchema>>;

export interface QuorumViewDeps {
  readonly self: PeerId;
  readonly voters: () => readonly PeerId[];
  /** Whether this node's etcd is running. */
  readonly isVoter: () => boolean;
  /** Reads the lease linearizably from this node's etcd. Throws if there is no quorum. */
  readonly readLease: (signal: AbortSignal) => Promise<{ holder: PeerId | null; epoch: number | null }>;
  readonly ask: (peer: PeerId, signal: AbortSignal) => Promise<Json>;
  readonly isReachable: (peer: PeerId) => boolean;
  /** Whether this node has a direct connection to the peer, so that no other member has to relay requests. */
  readonly isLinked: (peer: PeerId) => boolean;
  readonly onChange: (report: QuorumReport) => void;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

const pollTimeoutMs = 1_500;
/**
 * The timeout when a member asks a single voter to confirm the known leader. The voter answers from memory, so the
 * timeout is short. After a timeout, the member asks all voters.
 */
const confirmMs = 250;
/**
 * Polling detects failures that cause no event: an etcd that hangs, or that cannot reach the other etcds
 * although their nodes are connected.
 */
export const pollIntervalMs = 5_000;
/**
 * This node's etcd counts as unresponsive only after this many failed polls, because a starting etcd does not
 * answer for a moment.
 */
const silentAfterPolls = 3;
const nothing: QuorumReport = { holder: null, epoch: null, ok: false };

/** Tracks in the background whether there is a quorum and which voter leads, so that reads never wait. */
export class QuorumView {
  readonly #deps: QuorumViewDeps;
  #report: QuorumReport = nothing;
  /** The number of consecutive polls that this node's etcd did not answer while another voter's etcd did. */
  #silentPolls = 0;
  #lostSince: number | null = null;
  readonly #timer = new PeriodicTask(() => this.#begin(true));
  // An error in a listener or a dependency is ignored, because the next poll tries again.
  readonly #polls = new PeriodicTask(
    () => this.#poll(this.#isNextRoutine),
    () => undefined,
  );
  #isNextRoutine = false;
  #turn = 0;
  #stop = new AbortController();

  constructor(deps: QuorumViewDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#stop = new AbortController();
    this.#polls.start();
    this.#timer.start(pollIntervalMs);
    this.refresh();
  }

  async stop(): Promise<void> {
    void this.#timer.stop();
    this.#stop.abort();
    await this.#polls.stop();
  }

  /**
   * The latest known state of the quorum and the leader. If this node cannot reach a majority of the voters now, the
   * quorum is reported as lost, whatever the last poll found.
   */
  report(): QuorumReport {
    const report = this.reachesMajority ? this.#report : { ...this.#report, ok: false };
    this.#lostSince = report.ok ? null : (this.#lostSince ?? this.#deps.now());
    return report;
  }

  /** Whether this node can reach a majority of the voters, whether or not they have elected a leader. */
  get reachesMajority(): boolean {
    const { self, isReachable } = this.#deps;
    const voters = this.#deps.voters();
    return voters.filter((peer) => peer === self || isReachable(peer)).length * 2 > voters.length;
  }

  /**
   * When this node first noticed the loss of the quorum, in milliseconds since the epoch; null while there is a
   * quorum.
   */
  get lostSince(): number | null {
    this.report();
    return this.#lostSince;
  }

  /** True if this node's etcd does not answer although there is a quorum. This voter then counts as offline. */
  get ownSilent(): boolean {
    return this.#silentPolls >= silentAfterPolls;
  }

  /**
   * The reply when another member asks this node about the quorum and the leader. A voter replies with its latest
   * state. A member that is not a voter always replies that it knows of no quorum.
   */
  async answer(): Promise<Json> {
    return this.#deps.isVoter() ? { ...this.#report } : { ...nothing };
  }

  /**
   * Polls now, because something has changed. A running poll may have begun before the change, so it is
   * followed by another poll.
   */
  refresh(): void {
    this.#begin(false);
  }

  /** Called for each new journal record. It triggers a poll, unless the record is from the known leader. */
  decidedBy({ by, epoch }: Pick<JournalRecord, "by" | "epoch">): void {
    const known = this.#report;
    // A record from the known leader normally needs no new poll, but it does if a poll is running now. That poll may
    // still fail because of a stall that has just ended, and would then report no quorum although the new record proves
    // that there is one.
    const isSure = known.ok && !this.#polls.isRunning && this.#silentPolls === 0;
    if (!isSure || known.holder !== by || known.epoch !== epoch) this.refresh();
  }

  #begin(isRoutine: boolean): void {
    this.#isNextRoutine = isRoutine && !this.#polls.isRunning;
    this.#polls.trigger();
  }

  async #poll(isRoutine: boolean): Promise<void> {
    const within = (): AbortSignal =>
      AbortSignal.any([this.#stop.signal, AbortSignal.timeout(pollTimeoutMs)]);
    if (isRoutine && (await this.#isConfirmed())) return;
    const own = await this.#readOwnEtcd();
    const next = own ?? (await this.#askVoters(within));
    // A learner's etcd cannot answer linearizable reads yet, so its failures are not counted.
    const counts = this.#deps.isVoter() && this.#deps.voters().includes(this.#deps.self);
    this.#silentPolls = own === null && next.ok && counts ? this.#silentPolls + 1 : 0;
    const before = this.#report;
    this.#report = next;
    this.report();
    if (before.ok !== next.ok || before.holder !== next.holder || before.epoch !== next.epoch) {
      this.#deps.onChange(next);
    }
  }

  /**
   * The routine poll of a member that is not a voter. Asks one voter, a different one each time, and returns true if
   * that voter confirms the known lease epoch. Only if the result is false does the caller ask all voters.
   */
  async #isConfirmed(): Promise<boolean> {
    const { isVoter, voters, isLinked, isReachable } = this.#deps;
    if (isVoter() || !this.#report.ok || this.#silentPolls > 0) return false;
    const near = voters().filter((peer) => isLinked(peer) && isReachable(peer));
    this.#turn += 1;
    const voter = near[this.#turn % near.length];
    if (voter === undefined || near.length === 1) return false;
    const signal = AbortSignal.any([this.#stop.signal, AbortSignal.timeout(confirmMs)]);
    const report = await this.#latestOf([voter], signal);
    return report?.epoch === this.#report.epoch;
  }

  /** The report from this node's etcd; null if this node is not a voter, is still a learner, or is cut off. */
  async #readOwnEtcd(): Promise<QuorumReport | null> {
    if (!this.#deps.isVoter()) return null;
    try {
      const deadline = { deadlineMs: pollTimeoutMs, signal: this.#stop.signal };
      return { ...(await withDeadline(deadline, "reading the lease", this.#deps.readLease)), ok: true };
    } catch {
      return null;
    }
  }

  /**
   * Asks the directly connected voters first. In a large cluster, every member would otherwise have its
   * requests relayed to all voters.
   */
  async #askVoters(within: () => AbortSignal): Promise<QuorumReport> {
    const voters = this.#deps.voters().filter((peer) => this.#deps.isReachable(peer));
    const near = voters.filter((peer) => this.#deps.isLinked(peer));
    const report = near.length === 0 ? undefined : await this.#latestOf(near, within());
    const far = voters.filter((peer) => !near.includes(peer));
    if (report !== undefined || far.length === 0) return report ?? { ...this.#report, ok: false };
    return (await this.#latestOf(far, within())) ?? { ...this.#report, ok: false };
  }

  async #latestOf(voters: readonly PeerId[], signal: AbortSignal): Promise<QuorumReport | undefined> {
    const answers = await Promise.allSettled(voters.map((peer) => this.#deps.ask(peer, signal)));
    const reports = answers.flatMap((answer) => {
      const parsed = answer.status === "fulfilled" ? reportSchema.safeParse(answer.value) : undefined;
      return parsed?.success && parsed.data.ok ? [parsed.data] : [];
    });
    // If the voters disagree, the report with the highest lease epoch wins.
    const [latest] = reports.sort((a, b) => (b.epoch ?? 0) - (a.epoch ?? 0));
    return latest;
  }
}
