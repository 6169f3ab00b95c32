import { notInitialized } from "#api/not-initialized.ts";
import { messageOf, noCeph } from "#errors/microceph-error.ts";
import { radosgwAdminOf } from "#features/access/s3/radosgw-admin.ts";
import { CapacityWatch, type MemberWatch } from "#features/storage/capacity/capacity-watch.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import { presenceOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { type TrendRecords, trendRecords } from "./contract.ts";
import { TrendHistory } from "./history.ts";
import { localCounters, remoteCounters } from "./read-counters.ts";
import { Recorder } from "./recorder.ts";
import { takeSurvey } from "./survey.ts";
import { TrafficMeter } from "./traffic-meter.ts";

const tickMs = 60_000;
/** In a larger cluster only the voters record all the time. The other members copy their history when asked. */
const mostRecordingMembers = 16;
const recordsTimeoutMs = 5_000;

/** Records the history while this node is a member of a cluster that has Ceph. */
export class Trends implements Resident {
  readonly #node: Pick<NodeContext, "resident" | "log">;
  #current: MemberTrends | null = null;
  #isStopped = false;

  constructor(node: Pick<NodeContext, "resident" | "log">) {
    this.#node = node;
  }

  /** Throws NOT_INITIALIZED on a node that is not a member, and before Ceph exists. */
  get recorder(): Recorder {
    const current = this.#reconcile();
    if (current !== null) return current.recorder;
    if (this.#node.resident(CapacityWatch).member === null) throw notInitialized();
    throw noCeph();
  }

  async follow(): Promise<void> {
    try {
      this.#reconcile();
    } catch (error) {
      this.#node.log.debug({ error: messageOf(error) }, "could not open the history of traffic and usage");
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#current?.stop();
    this.#current?.recorder.save();
  }

  #reconcile(): MemberTrends | null {
    if (this.#isStopped) return this.#current;
    const capacity = this.#node.resident(CapacityWatch).member;
    if (this.#current?.capacity === capacity) return this.#current;
    void this.#current?.stop();
    this.#current = null;
    const fsid = capacity && fsidOf(capacity.cluster.journal.entries());
    if (capacity !== null && fsid !== null) this.#current = new MemberTrends(capacity, fsid);
    return this.#current;
  }
}

/** Connects the recorder to one membership, and gives it its ticks. */
class MemberTrends {
  readonly capacity: MemberWatch;
  readonly recorder: Recorder;
  readonly #stop = new AbortController();
  readonly #timer = new PeriodicTask(() => this.#tick());

  constructor(capacity: MemberWatch, fsid: string) {
    const { cluster } = capacity;
    const { store, now, steadyNow, log, cephNode } = cluster.deps;
    const { signal } = this.#stop;
    this.capacity = capacity;
    this.recorder = new Recorder({
      history: new TrendHistory(store, fsid),
      meter: new TrafficMeter({
        local: () => localCounters(cluster, cephNode.deps.paths, signal),
        remote: () => remoteCounters(cluster, signal),
        // The counters come from the OSDs, so a monitor that is merely late must not interrupt the history.
        isCephKnown: () => cluster.cephView.answers,
        now,
        steadyNow,
      }),
      capacity: () => capacity.assessment().report,
      survey: async () => {
        await capacity.renewed();
        const deps = {
          ceph: commandsOf(cluster),
          radosgwAdmin: radosgwAdminOf({ cluster, signal }),
          shares: sharesOf(cluster.document.view().services),
          pools: cluster.cephView.maps.pools,
          node: cluster.deps.cephNode,
          isDataAvailable: isDataAvailable(cluster, capacity),
        };
        return takeSurvey(deps, signal);
      },
      otherRecords: () => recordsOfVoters(cluster, signal),
      now,
      steadyNow,
      log,
    });
    this.#timer.start(() => untilNextMinuteMs(now()));
  }

  async stop(): Promise<void> {
    void this.#timer.stop();
    this.#stop.abort();
    await this.recorder.idle();
  }

  #tick(): void {
    const { journal, voter } = this.capacity.cluster;
    if (journal.members().size <= mostRecordingMembers || voter.votes) void this.recorder.tick();
  }
}

/** Ticks fall at the start of each minute, so that a measurement belongs to exactly one interval. */
function untilNextMinuteMs(now: number): number {
  const untilNextMs = tickMs - (now % tickMs);
  // A timer can fire just before the minute ends.
  return untilNextMs < 1_000 ? untilNextMs + tickMs : untilNextMs;
}

function isDataAvailable(
  { cephView }: Pick<MemberContext, "cephView">,
  capacity: Pick<MemberWatch, "snapshot">,
): boolean {
  const { snapshot } = capacity;
  if (cephView.silent || snapshot === null || snapshot.flags.includes("pauserd")) return false;
  return cephView.groupStates.every((state) => /\bactive\b/.test(state));
}

/** Voters always record. */
function recordsOfVoters(
  member: KnowsMembers & CallsMembers,
  signal: AbortSignal,
): Promise<(TrendRecords | null)[]> {
  const voters = member
    .voters()
    .filter((peer) => peer !== member.self && presenceOf(member, peer) !== "failed");
  const answers = voters.slice(0, 2).map((peer) =>
    readFrom(member, peer, "trendRecords", { deadlineMs: recordsTimeoutMs, signal })
      .then((answer): TrendRecords => trendRecords.parse(answer))
      // Any error: null tells the caller that this voter's records are unknown.
      .catch(() => null),
  );
  return Promise.all(answers);
}
