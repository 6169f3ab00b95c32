import { z } from "zod";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { JournalRecord } from "../../state/journal/types.ts";

const reportSchema = z.object({
  holder: z.custom<PeerId>(isPeerId).nullable(),
  epoch: z.int().nullable(),
  ok: z.boolean(),
});
/** Who may decide now, as far as this node can tell. */
export type QuorumReport = Readonly<z.infer<typeof reportSchema>>;

export interface QuorumViewDeps {
  readonly self: PeerId;
  readonly voters: () => readonly PeerId[];
  /** Whether the own etcd can be asked. */
  readonly isVoter: () => boolean;
  /** Linearizable look at the lease by the own etcd; throws without a majority. */
  readonly readLease: (signal: AbortSignal) => Promise<{ holder: PeerId | null; epoch: number | null }>;
  readonly ask: (peer: PeerId, signal: AbortSignal) => Promise<Json>;
  readonly isReachable: (peer: PeerId) => boolean;
  /** Without others that carry requests. */
  readonly isLinked: (peer: PeerId) => boolean;
  readonly onChange: (report: QuorumReport) => void;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

const pollTimeoutMs = 1_500;
/** A voter answers from memory; if it takes longer, all are asked. */
const confirmMs = 250;
/** For what no event tells of: an etcd that hangs, or cannot reach the others while their nodes are connected. */
export const pollIntervalMs = 5_000;
/** An etcd that starts is silent for a moment. */
const silentAfterPolls = 3;
const nothing: QuorumReport = { holder: null, epoch: null, ok: false };

/** Keeps an up-to-date answer to "can anything be decided, and by whom": answers at once, never waits. */
export class QuorumView {
  readonly #deps: QuorumViewDeps;
  #report: QuorumReport = nothing;
  /** Looks in a row that the own etcd did not answer while another voter's did. */
  #silentPolls = 0;
  #lostSince: number | null = null;
  #timer: NodeJS.Timeout | undefined;
  #polling: Promise<void> | null = null;
  #again = false;
  #turn = 0;
  #stop = new AbortController();

  constructor(deps: QuorumViewDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#stop = new AbortController();
    this.#timer = setInterval(() => this.#begin(true), pollIntervalMs);
    this.#timer.unref();
    this.refresh();
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    this.#stop.abort();
    await this.#polling;
  }

  /** The latest report; without a majority of reachable voters it is lost, whatever was last heard. */
  report(): QuorumReport {
    const voters = this.#deps.voters();
    const reachable = voters.filter(
      (peer) => peer === this.#deps.self || this.#deps.isReachable(peer),
    ).length;
    const report = reachable * 2 <= voters.length ? { ...this.#report, ok: false } : this.#report;
    this.#lostSince = report.ok ? null : (this.#lostSince ?? this.#deps.now());
    return report;
  }

  /** When this node first found that nothing can be decided (ms since the epoch); null while something can. */
  get lostSince(): number | null {
    this.report();
    return this.#lostSince;
  }

  /** The own etcd does not answer though there is a majority: this voter counts as one that is away. */
  get ownSilent(): boolean {
    return this.#silentPolls >= silentAfterPolls;
  }

  /** What this node answers to others that ask: only what its own etcd says. */
  async answer(): Promise<Json> {
    return this.#deps.isVoter() ? { ...this.#report } : { ...nothing };
  }

  /** Look again now, because something changed; a look that is under way may have begun before that. */
  refresh(): void {
    this.#begin(false);
  }

  /** The journal has a new record: a reason to look, unless it is by the holder that is known here. */
  decidedBy({ by, epoch }: Pick<JournalRecord, "by" | "epoch">): void {
    const known = this.#report;
    // A look that is under way may be about to fail, for a stall that has ended.
    const isSure = known.ok && this.#polling === null && this.#silentPolls === 0;
    if (!isSure || known.holder !== by || known.epoch !== epoch) this.refresh();
  }

  #begin(isRoutine: boolean): void {
    this.#again = this.#polling !== null;
    this.#polling ??= this.#poll(isRoutine)
      // A fault of a listener, or of what it was asked of: the next look may do better.
      .catch(() => undefined)
      .finally(() => {
        this.#polling = null;
        if (this.#again && !this.#stop.signal.aborted) this.refresh();
      });
  }

  async #poll(isRoutine: boolean): Promise<void> {
    const within = (): AbortSignal =>
      AbortSignal.any([this.#stop.signal, AbortSignal.timeout(pollTimeoutMs)]);
    if (isRoutine && (await this.#isConfirmed())) return;
    const own = await this.#readOwnEtcd(within);
    const next = own ?? (await this.#askVoters(within));
    // A learner has no answer of its own yet, and is no voter.
    const counts = this.#deps.isVoter() && this.#deps.voters().includes(this.#deps.self);
    this.#silentPolls = own === null && next.ok && counts ? this.#silentPolls + 1 : 0;
    const before = this.#report;
    this.#report = next;
    this.report();
    if (before.ok !== next.ok || before.holder !== next.holder || before.epoch !== next.epoch) {
      this.#deps.onChange(next);
    }
  }

  /** While all is well a member without a vote asks the voters in turn, and all of them only when one disagrees. */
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

  /** What the own etcd says; null when it cannot tell: no voter, still a learner, or cut off. */
  async #readOwnEtcd(within: () => AbortSignal): Promise<QuorumReport | null> {
    if (!this.#deps.isVoter()) return null;
    try {
      return { ...(await this.#deps.readLease(within())), ok: true };
    } catch {
      return null;
    }
  }

  /** Those with a link first: of many members each would else have the others carry questions to all voters. */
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
    // Of voters that know differently the one with the later lease knows better.
    const [latest] = reports.sort((a, b) => (b.epoch ?? 0) - (a.epoch ?? 0));
    return latest;
  }
}
