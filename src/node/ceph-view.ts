import type { Logger } from "pino";
import type { CephHealth } from "#api/contract/health.ts";
import type {
  CallOptions,
  CephCommands,
  CephStatus,
  CrushRule,
  OsdTree,
  Pool,
} from "#ceph/command/commands.ts";
import { type OlderKeyHealth, olderKeyChecks, olderKeyHealth } from "#ceph/command/key-health.ts";
import { inClass } from "#ceph/plan/rule-names.ts";
import { type SharedHosts, sharedHosts } from "#ceph/plan/shared-hosts.ts";
import { liveOsds, poolDefault } from "#control/crush/crush-facts.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { OsdId } from "#ids/ids.ts";
import { policyDelayMs } from "#process/policy-delays.ts";
import { healthOf, silentHealth, withMonitorDown } from "./ceph-health.ts";
import type { CephSnapshot } from "./events/ceph-events.ts";
import { countDomains } from "./pg-limit.ts";

export interface CephPollResult {
  /** The OSDs' states and the monitor quorum. Events are derived by comparing the snapshots of two polls. */
  readonly snapshot: CephSnapshot;
  /** The epochs of the monitor map and the OSD map. */
  readonly epochs: CephStatus["epochs"];
}

export interface CephViewDeps {
  readonly ceph: () => CephCommands | null;
  readonly now: () => number;
  /** A monotonic clock, in milliseconds. */
  readonly steadyNow: () => number;
  readonly log: Logger;
  /** Whether the members have agreed that the host of this monitor has failed. */
  readonly isLost: (monitor: string) => boolean;
  /** Removes the monitors whose hosts no longer have their addresses. */
  readonly reachable?: (quorum: readonly string[]) => readonly string[];
  readonly restingManager?: () => string | null;
  /** Called when Ceph's health or its numbers of daemons changed. */
  readonly onChange: () => void;
  /** Called after each poll, with null if Ceph did not answer. */
  readonly onPoll: (poll: CephPollResult | null) => void;
}

/**
 * The intervals at which Ceph's status is polled if no event triggers a poll.
 * - `calm` is the normal interval. It catches changes that cause no event, such as used bytes and clock skew.
 * - `unsure` applies while Ceph does not answer or has no manager. It also applies just after a change, because
 *   Ceph's health lags a few seconds behind its maps.
 */
const periodMs = { calm: policyDelayMs("calmCephPoll"), unsure: 3_000 };
/** While Ceph rests, a poll reuses a status of up to this age. */
const restingStatusMs = 120_000;
/** Ceph needs up to this long to notice the failure that caused a refresh, so an earlier status is not reused. */
const settleMs = 30_000;
/** The minimum time between two polls. While a cluster is being set up, refreshes are triggered constantly. */
const gapMs = 250;
const callMs = 15_000;
/** Ceph counts as not answering once a request has been pending for this long. A monitor election takes less time. */
const silentAfterMs = 3_000;
/** A member that has started needs up to this long to reach Ceph and the other members. */
const firstContactMs = 30_000;

/**
 * Caches Ceph's status and refreshes it in the background. Every read is therefore answered at once, together
 * with the age of the data, even while Ceph has no quorum.
 */
export class CephView {
  readonly #deps: CephViewDeps;
  /** The last status, with the time of its request; null if that request has failed. */
  #reusable: { readonly status: CephStatus; readonly at: number } | null = null;
  #refreshedAt = Number.NEGATIVE_INFINITY;
  #health: CephHealth | null = null;
  /** The monitors in quorum, according to the last status. */
  #quorum: readonly string[] = [];
  #objects = 0;
  #pools: readonly Pool[] = [];
  #tree: OsdTree | null = null;
  #rules: readonly CrushRule[] = [];
  #sharing: readonly SharedHosts[] = [];
  /** Whether every pool has live OSDs in at least `min_size` failure domains, so that it accepts writes. */
  #takesData = true;
  #olderKeys: OlderKeyHealth | null = null;
  /** The epoch of the OSD map from which the pools and the tree were read; null if unknown. */
  #mapEpoch: number | null = null;
  #stamp = "";
  #groupStates: readonly string[] = [];
  #defaultSize = 3;
  #answersNow = false;
  /** Whether the result of the last poll differed from the result before it. */
  #hasChanged = false;
  /** Whether Ceph raises the check MON_DOWN, muted or not. */
  #missesMonitor = false;
  #timer: NodeJS.Timeout | undefined;
  #polling: Promise<void> | null = null;
  #again = false;
  #polls = 0;
  /** When the pending request was sent; null if no request is pending. */
  #requestedAt: number | null = null;
  /** When the last poll ended. */
  #polledAt = Number.NEGATIVE_INFINITY;
  #misses = 0;
  #startedAt: number;
  /** The callers of `renewed`, each with the number of the poll that it waits for. */
  readonly #waiting = new Set<{ readonly poll: number; readonly resolve: () => void }>();
  #nextPoll = Promise.withResolvers<void>();
  #stop = new AbortController();

  constructor(deps: CephViewDeps) {
    this.#deps = deps;
    this.#startedAt = deps.steadyNow();
  }

  start(): void {
    this.#startedAt = this.#deps.steadyNow();
    this.#stop = new AbortController();
    this.refresh();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    clearTimeout(this.#timer);
    await this.#polling;
  }

  /** The number of RADOS objects, according to the last status. */
  get objects(): number {
    return this.#objects;
  }

  /**
   * The last health that Ceph reported, with the time of the report. While Ceph does not answer, the health is
   * HEALTH_ERR, with the check NO_ANSWER.
   */
  get health(): CephHealth | null {
    const last = this.#health;
    if (last === null || this.silent) return last && silentHealth(last);
    // Do not count monitors whose host the members consider failed. The members detect a failed host a few seconds
    // before Ceph drops its monitor from the quorum.
    const inQuorum = this.#quorum.filter((name) => !this.#deps.isLost(name)).length;
    if (inQuorum * 2 <= last.monitors.total) return silentHealth(last);
    const counted = { ...last, monitors: { ...last.monitors, inQuorum } };
    return inQuorum >= last.monitors.total || this.#missesMonitor ? counted : withMonitorDown(counted);
  }

  /** True just after this member has started. An answer that is still missing is then not a sign of a fault. */
  get isJustStarted(): boolean {
    return this.#deps.steadyNow() - this.#startedAt < firstContactMs;
  }

  /** The names of the monitors that were in quorum at the last status, and that clients can reach. */
  get quorum(): readonly string[] {
    return this.#deps.reachable?.(this.#quorum) ?? this.#quorum;
  }

  /** True if the last request to Ceph failed, or if the current request has been pending for too long. */
  get silent(): boolean {
    const since = this.#requestedAt;
    return !this.#answersNow || (since !== null && this.#deps.steadyNow() - since >= silentAfterMs);
  }

  /** The OSDs by ID, according to the last status; null while Ceph does not answer. */
  get osds(): CephSnapshot["osds"] | null {
    return this.#tree === null || this.silent ? null : osdsOf(this.#tree);
  }

  /** The OSDs whose primary affinity microcephd has changed temporarily, to route I/O around a broken network link. */
  get bypassed(): readonly OsdId[] {
    return this.#tree?.osds.flatMap(({ id, isBypassed }) => (isBypassed ? [id] : [])) ?? [];
  }

  /** The pools that may store several replicas on one host, although other hosts have disks too. */
  get sharing(): readonly SharedHosts[] {
    return this.#sharing;
  }

  /** The pools, CRUSH rules and OSDs that Ceph last reported. */
  get maps(): { pools: readonly Pool[]; rules: readonly CrushRule[]; osds: OsdTree["osds"] } {
    return { pools: this.#pools, rules: this.#rules, osds: this.#tree?.osds ?? [] };
  }

  /** What Ceph reports about older keys; null if it raises no such check, muted or not. */
  get olderKeys(): OlderKeyHealth | null {
    return this.#olderKeys;
  }

  /** Epoch of the OSD map, as Ceph last reported it; null while it is not known. */
  get osdEpoch(): number | null {
    return this.#mapEpoch;
  }

  /**
   * A fingerprint that changes with the OSD map, the MDS map, the states of the placement groups and Ceph's
   * health checks.
   */
  get stamp(): string {
    return this.#stamp;
  }

  /** The states that placement groups had at the last poll, such as `active+clean`. */
  get groupStates(): readonly string[] {
    return this.#groupStates;
  }

  /** The active manager while Ceph rests (see `CephRest`). It is always null on a member without a monitor. */
  get restingManager(): string | null {
    return this.#deps.restingManager?.() ?? null;
  }

  /** True while Ceph is known to have no client I/O and no changes. Work that can wait must not wake the disks then. */
  get isResting(): boolean {
    return this.restingManager !== null;
  }

  /** The number of polls since the start. */
  get polls(): number {
    return this.#polls;
  }

  /** The number of consecutive polls that Ceph did not answer. */
  get misses(): number {
    return this.#misses;
  }

  /** Whether Ceph answered the last poll. */
  get answers(): boolean {
    return this.#answersNow;
  }

  /**
   * True if every pool accepts writes, and the number of OSDs that are up is at least the largest `size` of any pool.
   * If no pool exists, the default `size` for new pools is used.
   */
  get storageReady(): boolean {
    const desired =
      this.#pools.length === 0 ? this.#defaultSize : Math.max(...this.#pools.map(({ size }) => size));
    return this.#answersNow && this.#takesData && (this.#health?.osds.up ?? 0) >= desired;
  }

  /**
   * Polls Ceph as soon as `gapMs` has passed since the last poll. If a poll is already running, another poll follows,
   * because the running poll may have begun before the change that the caller wants to see.
   */
  refresh(): void {
    this.#refreshedAt = this.#deps.steadyNow();
    if (this.#polling === null) this.#pollIn(this.#polledAt + this.#gapMs() - this.#deps.steadyNow());
    else this.#again = true;
  }

  /** Triggers a poll, and waits until a poll that began after this call has ended, or until `withinMs` has passed. */
  async renewed(withinMs: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const waiting = { poll: this.#polls + 1, resolve };
    this.#waiting.add(waiting);
    const timer = setTimeout(resolve, withinMs);
    this.refresh();
    await promise;
    clearTimeout(timer);
    this.#waiting.delete(waiting);
  }

  /** Resolves when the next poll has ended. It does not trigger a poll. */
  nextPoll(): Promise<void> {
    return this.#nextPoll.promise;
  }

  /**
   * The minimum delay between the last poll and the next. The delay is 0 for the first poll, and while a caller of
   * `renewed` is waiting for a new poll.
   */
  #gapMs(): number {
    return this.#polls === 0 || [...this.#waiting].some(({ poll }) => poll > this.#polls) ? 0 : gapMs;
  }

  #pollIn(ms: number): void {
    clearTimeout(this.#timer);
    if (this.#stop.signal.aborted) return;
    if (ms <= 0) {
      this.#startPoll();
      return;
    }
    this.#timer = setTimeout(() => this.#startPoll(), ms);
    this.#timer.unref();
  }

  #startPoll(): void {
    this.#again = false;
    this.#polling ??= this.#poll()
      .catch((error) => this.#deps.log.warn({ error: messageOf(error) }, "could not publish Ceph's status"))
      .finally(() => {
        this.#polling = null;
        for (const { poll, resolve } of this.#waiting) {
          if (this.#polls >= poll) resolve();
        }
        this.#nextPoll.resolve();
        this.#nextPoll = Promise.withResolvers();
        this.#polledAt = this.#deps.steadyNow();
        const isKnown = this.#answersNow && !this.#health?.checks.some(({ code }) => code === "MGR_DOWN");
        const period = isKnown && !this.#hasChanged ? periodMs.calm : periodMs.unsure;
        this.#pollIn(this.#again ? this.#gapMs() : period);
      });
  }

  async #poll(): Promise<void> {
    const ceph = this.#deps.ceph();
    if (ceph === null) return;
    this.#polls += 1;
    const before = this.#fingerprint();
    const at = this.#deps.steadyNow();
    this.#requestedAt = at;
    const silenceTimer = setTimeout(this.#deps.onChange, silentAfterMs).unref();
    try {
      const call = { deadlineMs: callMs, signal: this.#stop.signal };
      const readAt = this.#reusable?.at ?? -Infinity;
      const isCurrent = at - readAt < restingStatusMs && readAt - this.#refreshedAt >= settleMs;
      const reused = this.isResting && isCurrent ? this.#reusable : null;
      const status = reused?.status ?? (await ceph.status(call));
      // A monitor without a quorum can still answer, with its last known state.
      if (status.quorum.length === 0)
        throw new MicrocephError("CEPH_UNREACHABLE", "the monitors have no quorum");
      const tree = await this.#treeOf(ceph, status, call);
      if (this.#pools.length === 0) {
        this.#defaultSize = await poolDefault(ceph, "osd_pool_default_size", call);
      }
      const complains = status.health.checks.some(({ code }) => olderKeyChecks.test(code));
      if (reused === null) {
        this.#olderKeys = complains ? await olderKeyHealth(ceph, call) : null;
        this.#reusable = { status, at };
        this.#health = healthOf(status, this.#deps.now());
      }
      this.#quorum = status.quorum;
      this.#objects = status.pgs.objects;
      this.#stamp = stampOf(status);
      this.#groupStates = Object.keys(status.pgs.states);
      this.#missesMonitor = status.health.checks.some(({ code }) => code === "MON_DOWN");
      this.#answersNow = true;
      this.#misses = 0;
      this.#deps.onPoll({ snapshot: { osds: osdsOf(tree), quorum: status.quorum }, epochs: status.epochs });
    } catch (error) {
      this.#answersNow = false;
      this.#reusable = null;
      // Forget the epoch of the cached OSD map, so that the map is read again. The monitors may be rebuilt while Ceph
      // does not answer, and the same epoch can then stand for a different map.
      this.#mapEpoch = null;
      this.#misses += 1;
      if (!this.#stop.signal.aborted) this.#deps.onPoll(null);
      this.#deps.log.debug({ error: messageOf(error) }, "Ceph does not answer");
    } finally {
      clearTimeout(silenceTimer);
      this.#requestedAt = null;
    }
    const differs = this.#fingerprint() !== before;
    this.#hasChanged = differs && this.#polls > 1;
    if (differs) this.#deps.onChange();
  }

  /** A string that summarises Ceph's health. `onChange` is called whenever a poll changes this string. */
  #fingerprint(): string {
    const { health } = this;
    return JSON.stringify([
      ...[health && { ...health, asOf: "", usage: null, recovery: null }, this.#answersNow],
      ...[this.#sharing, this.#olderKeys],
    ]);
  }

  /** The pools and the tree are part of the OSD map, so they are read only once for each epoch. */
  async #treeOf(ceph: CephCommands, { epochs }: CephStatus, call: CallOptions): Promise<OsdTree> {
    if (this.#tree !== null && epochs.osds !== null && epochs.osds === this.#mapEpoch) return this.#tree;
    this.#mapEpoch = null;
    this.#pools = await ceph.pools(call);
    this.#tree = await ceph.osdTree(call);
    const rules = await ceph.crushRules(call);
    this.#rules = rules;
    const live = liveOsds(this.#tree);
    this.#sharing = sharedHosts(this.#pools, rules, live);
    this.#takesData = this.#pools.every(({ crushRule, minSize }) => {
      const rule = rules.find(({ id }) => id === crushRule);
      return countDomains(inClass(live, rule?.deviceClass), rule?.failureDomain ?? "osd") >= minSize;
    });
    this.#mapEpoch = epochs.osds;
    return this.#tree;
  }
}

function stampOf({ epochs, pgs, mgr, health, bytes, fileSystemEpoch }: CephStatus): string {
  // Ignore scrubbing in the states of placement groups. A scrub moves no data, so it must not change the fingerprint.
  const states = new Set(Object.keys(pgs.states).map((state) => state.replace(/\+(scrubbing|deep)/g, "")));
  const checks = health.checks.map(({ code }) => code);
  return JSON.stringify([
    epochs.osds,
    [...states].sort(),
    mgr.available,
    checks,
    bytes.total,
    fileSystemEpoch,
  ]);
}

function osdsOf({ osds }: OsdTree): CephSnapshot["osds"] {
  return new Map(
    osds.map(({ id, up, reweight, host, awaitsZone }) => [
      id,
      { up, in: reweight > 0, host, ...(awaitsZone && { awaitsZone }) },
    ]),
  );
}
