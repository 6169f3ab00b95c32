import { notInitialized } from "#api/not-initialized.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { crushSettings, parseDomainSpec } from "#ceph/plan/crush-spec.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { singleHostServices } from "#features/cluster/services/redundancy.ts";
import {
  dependableVoters,
  withDiskFaults,
} from "#features/cluster/services/system-disk/dependable-voters.ts";
import { SystemDiskWatch } from "#features/cluster/services/system-disk/watch.ts";
import { protectionRises } from "#features/storage/pools/layout-decisions.ts";
import { sharesWithHeldSnapshots } from "#features/storage/share-volumes/change-holds.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import { namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import { hungOsds } from "#node/member/facts/hung-osds.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { brokenLinkEnds } from "#node/member/network/link-facts.ts";
import { osdDisks } from "#node/member/osd-disks.ts";
import { isStoppedVoter } from "#node/member/voting/stopped-voters.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { type Assessment, assess, type LiveFacts, unknownAssessment } from "./assessment.ts";
import type { Headroom } from "./contract.ts";
import { publishedDeletedObjects } from "./deleted-objects.ts";
import { publishedEnlargements } from "./enlarged-disks.ts";
import { emptyOsds, mayHold } from "./holds/records.ts";
import { type Reading, takeReading } from "./reading.ts";
import { recycledBytes } from "./recycled-space.ts";
import { UsageHistory } from "./usage-history.ts";

const callMs = 8_000;
/** Changes come in bursts, so a background reading waits this long after a change and after the previous reading. */
const settleMs = 3_000;
/** A request that finds an older reading asks for a new one, and waits for it no longer than `patienceMs`. */
const requestAgeMs = 3_000;
const patienceMs = 1_500;
/** While only the usage changes, a background reading is taken this often. Otherwise only the history needs one. */
const busyAgeMs = 30_000;
const restingAgeMs = 30 * 60_000;
/** A change of the used space below this fraction of the total is not worth a reading. */
const noticeableUsage = 0.001;
/** A reading that Ceph's state has overtaken, and that could not be renewed for this long, is no longer reported. */
const outdatedMs = 30_000;
/** In a larger cluster only the voters, and members that were asked recently, take readings in the background. */
const mostEagerMembers = 16;
const interestMs = 600_000;

/** Keeps the capacity assessment of this member current, so that reads never wait for Ceph. */
export class CapacityWatch implements Resident {
  readonly #node: NodeContext;
  #current: MemberWatch | null = null;

  constructor(node: NodeContext) {
    this.#node = node;
  }

  /** Null on a node that is not a member. */
  get member(): MemberWatch | null {
    const { cluster } = this.#node;
    if (this.#current?.cluster !== cluster) {
      void this.#current?.stop();
      this.#current = cluster && new MemberWatch(cluster, (id) => this.#hasFailedDisk(id));
    }
    return this.#current;
  }

  async follow(): Promise<void> {
    this.member?.start();
  }

  async stop(): Promise<void> {
    await this.#current?.stop();
  }

  #hasFailedDisk(voter: string): boolean {
    return this.#node.resident(SystemDiskWatch).faults.voters.has(voter);
  }
}

/** Throws NOT_INITIALIZED on a node that is not a member. */
export function memberWatchOf(node: NodeContext): MemberWatch {
  const { member } = node.resident(CapacityWatch);
  if (member === null) throw notInitialized();
  return member;
}

/** The `headroom` field of a report. A node without a cluster, and a cluster without disks, promise nothing. */
export function headroomOf(node: NodeContext): { headroom?: Headroom } {
  const { member } = node.resident(CapacityWatch);
  return member?.cluster.cephView.health?.osds.total ? { headroom: member.headroom() } : {};
}

/** The readings of one membership. */
export class MemberWatch {
  readonly cluster: MemberContext;
  readonly #hasFailedDisk: (voter: string) => boolean;
  readonly #stop = new AbortController();
  #isStarted = false;
  #history: UsageHistory | null = null;
  /** The last reading, with the steady time at which it began and what `cephView` showed then. */
  #last: { reading: Reading; takenAt: number; stamp: string; usedBytes: number } | null = null;
  #renewal: Promise<void> | null = null;
  #failure: { readonly since: number; readonly message: string } | null = null;
  #requestedAt = -Infinity;
  #nextReading = Promise.withResolvers<void>();
  #memo: { readonly reading: Reading; readonly live: string; readonly assessment: Assessment } | null = null;

  constructor(cluster: MemberContext, hasFailedDisk: (voter: string) => boolean) {
    this.cluster = cluster;
    this.#hasFailedDisk = hasFailedDisk;
  }

  start(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    void this.#watch();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#renewal;
  }

  /** Where the data was at the last reading; null if no manager reported it, or if the reading cannot be trusted. */
  get snapshot(): PlacementSnapshot | null {
    const isKeptCurrent = this.#isEager() || this.#last?.stamp === this.cluster.cephView.stamp;
    return this.#last?.reading.hasUsage && isKeptCurrent && this.#doubt() === null
      ? this.#last.reading.snapshot
      : null;
  }

  /** The down OSDs whose data did not fit elsewhere at the time of `snapshot`. */
  get rebuilds(): NonNullable<Reading["rebuilds"]> {
    return (this.snapshot && this.#last?.reading.rebuilds) ?? [];
  }

  /** Resolves when the next reading has been stored, whenever that is. */
  nextReading(): Promise<void> {
    return this.#nextReading.promise;
  }

  /** From local knowledge alone. */
  assessment(): Assessment {
    const live = this.liveFacts();
    if (this.#last === null) return unknownAssessment(live.doubt ?? this.#whyUnread());
    const { reading } = this.#last;
    const key = JSON.stringify(live);
    if (this.#memo?.reading !== reading || this.#memo.live !== key) {
      const growth = new Map(reading.snapshot.pools.map(({ id }) => [id, this.#history?.growthPerDay(id)]));
      this.#memo = { reading, live: key, assessment: assess(reading, live, (id) => growth.get(id) ?? null) };
    }
    return this.#memo.assessment;
  }

  /** Never waits. Somebody is watching, so this member keeps its reading current for a while. */
  headroom(): Headroom {
    const { cephView, deps } = this.cluster;
    const wasEager = this.#isEager();
    this.#requestedAt = deps.steadyNow();
    if (!wasEager && this.#isDue()) void this.#renew();
    const { asOf, survives, space } = this.assessment().report;
    // A later status of Ceph in which nothing has changed confirms the reading.
    const isConfirmed = this.#last?.stamp === cephView.stamp && !this.#hasUsageChanged();
    const confirmedAt = (isConfirmed && cephView.health?.asOf) || "";
    return { asOf: asOf !== null && confirmedAt > asOf ? confirmedAt : asOf, survives, space };
  }

  /** The same as `assessment`, after a short wait for a new reading. */
  async renewed(): Promise<Assessment> {
    const { deps, cephView } = this.cluster;
    this.#requestedAt = deps.steadyNow();
    const isRecent =
      this.#last?.stamp === cephView.stamp && deps.steadyNow() - this.#last.takenAt < requestAgeMs;
    if (!isRecent && !cephView.silent) {
      await Promise.race([this.#renew(), delay(patienceMs)]);
    }
    return this.assessment();
  }

  /** Waits for a new reading only if Ceph's state has changed. Older usage figures are renewed for the next request. */
  async cached(): Promise<Assessment> {
    const { deps, cephView } = this.cluster;
    if (this.#last?.stamp !== cephView.stamp || !this.#last.reading.hasUsage) return this.renewed();
    this.#requestedAt = deps.steadyNow();
    if (deps.steadyNow() - this.#last.takenAt > busyAgeMs && !cephView.silent) void this.#renew();
    return this.assessment();
  }

  /** A new reading that is not cached. Throws the errors of Ceph's commands. */
  read(brief: boolean, signal: AbortSignal): Promise<Reading> {
    const { cluster } = this;
    return takeReading(commandsOf(cluster), cluster.deps.cephNode.placement, {
      at: cluster.deps.now(),
      brief,
      canHold: mayHold(cluster),
      hungOsds: hungOsds(cluster),
      emptyOsds: emptyOsds(cluster),
      disks: osdDisks(cluster),
      isManagerReachable: (name) =>
        !namedMembers(cluster).some(({ handle, alive }) => handle === name && !alive),
      deadlineMs: callMs,
      signal,
    });
  }

  liveFacts(): LiveFacts {
    const { cephView } = this.cluster;
    const { labels, settings, services } = this.cluster.document.view();
    const members = namedMembers(this.cluster).map(({ id, ...member }) => ({
      ...member,
      zone: labels[id]?.zone ?? null,
    }));
    const { level } = parseDomainSpec(settings[crushSettings.spec]);
    const isSilent = (monitor: string): boolean =>
      members.some(({ handle, alive }) => handle === monitor && !alive);
    return {
      doubt: this.#doubt(),
      monitors: {
        total: cephView.health?.monitors.total ?? 0,
        inQuorum: cephView.quorum.filter((monitor) => !isSilent(monitor)),
      },
      ...this.#voterFacts(),
      brokenLinkEnds: brokenLinkEnds(this.cluster),
      downOsds: [...(cephView.osds ?? [])].flatMap(([id, { up }]) => (up ? [] : [id])),
      hungOsds: hungOsds(this.cluster),
      members,
      ignoresRacks: level === "osd" || level === "host",
      enlargements: publishedEnlargements(this.cluster),
      warnsOfSingleCopy:
        this.cluster.cephView.health?.checks.some(({ code }) => code === "POOL_NO_REDUNDANCY") === true &&
        protectionRises(this.cluster),
      singleHostServices: singleHostServices(this.cluster),
      recycledBytes: recycledBytes(services),
      deletedObjects: publishedDeletedObjects(this.cluster),
      heldShares: sharesWithHeldSnapshots(services),
    };
  }

  #voterFacts(): Pick<LiveFacts, "voters" | "slow"> {
    const { cluster } = this;
    const ids = cluster.voters();
    const members = namedMembers(cluster);
    const voters = members.flatMap(({ id, handle }) =>
      ids.includes(id)
        ? {
            id,
            handle,
            voter: true,
            presence: presenceOf(cluster, id),
            notVoting: isStoppedVoter(cluster, id),
            systemDiskFull: cluster.fullDisks.has(id),
          }
        : [],
    );
    const checks = cluster.cephView.health?.checks ?? [];
    const dependable = dependableVoters(withDiskFaults(voters, this.#hasFailedDisk, checks));
    const online = voters.filter(({ presence }) => presence === "alive");
    const slow = members.flatMap(({ id, handle }) => (cluster.slowDisks.of(id) === null ? [] : handle));
    return {
      voters: dependable.hosts.length < online.length ? dependable : undefined,
      slow: slow.length > 0 ? { hosts: slow, voters: dependable } : undefined,
    };
  }

  #doubt(): string | null {
    const { cephView, deps } = this.cluster;
    const { health } = cephView;
    if (health === null || health.answers === false) return "Ceph's monitors do not answer this node";
    if (this.#failure === null || deps.steadyNow() - this.#failure.since < outdatedMs) return null;
    return `Ceph's maps could not be read (${this.#failure.message.slice(0, 200)})`;
  }

  #whyUnread(): string {
    const hasNoDisks = this.cluster.cephView.health?.osds.total === 0;
    return hasNoDisks ? "the cluster has no disks yet" : "this node has not read Ceph's maps yet";
  }

  /** `cephView` polls Ceph's status anyway, so a resting member needs no timer and no command of its own here. */
  async #watch(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      if (this.#isEager() && this.#isDue()) {
        await delay(this.#failure === null ? settleMs : outdatedMs / 2);
        if (!signal.aborted && this.#isDue()) await this.#renew();
      } else await this.cluster.cephView.nextPoll();
    }
  }

  #isEager(): boolean {
    const { journal, voter, deps } = this.cluster;
    return (
      journal.members().size <= mostEagerMembers ||
      voter.votes ||
      deps.steadyNow() - this.#requestedAt < interestMs
    );
  }

  #isDue(): boolean {
    const { cephView, deps } = this.cluster;
    const { health } = cephView;
    if (health === null || health.answers === false) return false;
    if (this.#last === null) return health.osds.total > 0;
    if (this.#failure !== null || this.#last.stamp !== cephView.stamp) return true;
    const { hasUsage, snapshot } = this.#last.reading;
    // The stamp misses brief changes. A reading that was taken during such a change shows outdated group states.
    const hasOutdatedStates = snapshot.pools.some(({ groups }) =>
      groups.some(({ state }) => !cephView.groupStates.includes(state)),
    );
    const isBusy = this.#hasUsageChanged() || !hasUsage || hasOutdatedStates;
    return deps.steadyNow() - this.#last.takenAt > (isBusy ? busyAgeMs : restingAgeMs);
  }

  #hasUsageChanged(): boolean {
    const { usedBytes = 0, totalBytes = 0 } = this.cluster.cephView.health?.usage ?? {};
    return Math.abs(usedBytes - (this.#last?.usedBytes ?? 0)) > totalBytes * noticeableUsage;
  }

  /** One reading at a time. Never rejects. */
  #renew(): Promise<void> {
    const { deps } = this.cluster;
    this.#renewal ??= this.#readAndStore()
      .catch((error: unknown) => {
        this.#failure = { since: this.#failure?.since ?? deps.steadyNow(), message: messageOf(error) };
        deps.log.debug({ error: messageOf(error) }, "could not assess the cluster's capacity");
      })
      .finally(() => {
        this.#renewal = null;
      });
    return this.#renewal;
  }

  async #readAndStore(): Promise<void> {
    const { cephView, deps, journal } = this.cluster;
    const { stamp, health } = cephView;
    const takenAt = deps.steadyNow();
    // Only the full report says which OSDs of a degraded group have all its objects.
    const reading = await this.read((health?.recovery?.degraded ?? 0) === 0, this.#stop.signal);
    this.#last = { reading, takenAt, stamp, usedBytes: health?.usage.usedBytes ?? 0 };
    this.#failure = null;
    this.#nextReading.resolve();
    this.#nextReading = Promise.withResolvers();
    const fsid = fsidOf(journal.entries());
    const reported = reading.snapshot.pools.filter(({ groups }) =>
      groups.every(({ state }) => state !== "unknown"),
    );
    if (fsid === null || !reading.hasUsage || reported.length < reading.snapshot.pools.length) return;
    try {
      this.#history ??= new UsageHistory(deps.store, fsid);
      const stored = Object.fromEntries(reported.map(({ id, storedBytes }) => [id, storedBytes]));
      this.#history.record({ at: reading.at, stored });
    } catch (error) {
      deps.log.debug({ error: messageOf(error) }, "could not store the usage history");
    }
  }
}

/** The timer does not keep a stopping daemon alive. */
function delay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms).unref());
}
