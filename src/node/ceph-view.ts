import type { Logger } from "pino";
import type { CephHealth } from "../api/contract/health.ts";
import type {
  CallOptions,
  CephCommands,
  CephStatus,
  CrushRule,
  OsdTree,
  Pool,
} from "../ceph/command/commands.ts";
import { type OlderKeyHealth, olderKeyChecks, olderKeyHealth } from "../ceph/command/key-health.ts";
import { inClass } from "../ceph/plan/rule-names.ts";
import { type SharedHosts, sharedHosts } from "../ceph/plan/shared-hosts.ts";
import { liveOsds, poolDefault } from "../control/crush/crush-facts.ts";
import { MicrocephError, messageOf } from "../errors/microceph-error.ts";
import type { OsdId } from "../ids/ids.ts";
import { policyDelayMs } from "../process/policy-delays.ts";
import { healthOf, silentHealth, withMonitorDown } from "./ceph-health.ts";
import type { CephSnapshot } from "./events/ceph-events.ts";
import { countDomains } from "./pg-limit.ts";

export interface CephPollResult {
  /** What events follow from. */
  readonly snapshot: CephSnapshot;
  /** Of the monitors' and the OSD map. */
  readonly epochs: CephStatus["epochs"];
}

export interface CephViewDeps {
  readonly ceph: () => CephCommands | null;
  readonly now: () => number;
  /** Milliseconds of a clock that nobody sets. */
  readonly steadyNow: () => number;
  readonly log: Logger;
  /** Whether the members have agreed that the host of this monitor is not there. */
  readonly isLost: (monitor: string) => boolean;
  /** Called when Ceph's health or its numbers of daemons changed. */
  readonly onChange: () => void;
  /** Called after each look; null: not answered. */
  readonly onPoll: (poll: CephPollResult | null) => void;
}

/**
 * Milliseconds between two looks when nothing says that there is something to see: for what no event tells of
 * (used bytes, the clocks of the monitors), and while Ceph does not answer, has no manager, or has just changed: its
 * health follows its maps by some seconds.
 */
const periodMs = { calm: policyDelayMs("calmCephPoll"), unsure: 3_000 };
/** Milliseconds between two looks at least: while a cluster is built, there is something to see all the time. */
const gapMs = 250;
const callMs = 15_000;
/** Milliseconds after which a question that is not answered yet says something itself: an election ends sooner. */
const silentAfterMs = 3_000;

/**
 * What Ceph last said of itself, kept fresh in the background, so that every read is answered at once and
 * with its age, also while Ceph has no quorum.
 */
export class CephView {
  readonly #deps: CephViewDeps;
  #health: CephHealth | null = null;
  /** Monitors in quorum, by their own last word. */
  #quorum: readonly string[] = [];
  #pools: readonly Pool[] = [];
  #tree: OsdTree | null = null;
  #rules: readonly CrushRule[] = [];
  #sharing: readonly SharedHosts[] = [];
  /** Whether each pool has disks in as many places as must have what is written. */
  #takesData = true;
  #olderKeys: OlderKeyHealth | null = null;
  /** Epoch of the map that pools and tree are of; null: not known. */
  #mapEpoch: number | null = null;
  #stamp = "";
  #groupStates: readonly string[] = [];
  #defaultSize = 3;
  #answersNow = false;
  /** The last look found something else than the one before it. */
  #hasChanged = false;
  /** Ceph has the check MON_DOWN, muted or not. */
  #missesMonitor = false;
  #timer: NodeJS.Timeout | undefined;
  #polling: Promise<void> | null = null;
  #again = false;
  #polls = 0;
  /** When the question was put that is not answered yet. */
  #requestedAt: number | null = null;
  /** When the last look ended. */
  #polledAt = Number.NEGATIVE_INFINITY;
  #misses = 0;
  /** Who waits for the end of which look. */
  readonly #waiting = new Set<{ readonly poll: number; readonly resolve: () => void }>();
  #nextPoll = Promise.withResolvers<void>();
  #stop = new AbortController();

  constructor(deps: CephViewDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#stop = new AbortController();
    this.refresh();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    clearTimeout(this.#timer);
    await this.#polling;
  }

  /** What Ceph last said, and when; while it does not answer, that this is so. */
  get health(): CephHealth | null {
    const last = this.#health;
    if (last === null || this.silent) return last && silentHealth(last);
    // Monitors that are left notice seconds later than the members that others are gone.
    const inQuorum = this.#quorum.filter((name) => !this.#deps.isLost(name)).length;
    if (inQuorum * 2 <= last.monitors.total) return silentHealth(last);
    const counted = { ...last, monitors: { ...last.monitors, inQuorum } };
    return inQuorum >= last.monitors.total || this.#missesMonitor ? counted : withMonitorDown(counted);
  }

  /** Names of the monitors in quorum, as they last said. */
  get quorum(): readonly string[] {
    return this.#quorum;
  }

  /** Ceph did not answer the last question, or takes too long over the one that it was asked. */
  get silent(): boolean {
    const since = this.#requestedAt;
    return !this.#answersNow || (since !== null && this.#deps.steadyNow() - since >= silentAfterMs);
  }

  /** By number, as Ceph last said; null while nobody can tell. */
  get osds(): CephSnapshot["osds"] | null {
    return this.#tree === null || this.silent ? null : osdsOf(this.#tree);
  }

  /** OSDs in whose place others are primary, as Ceph last said. */
  get bypassed(): readonly OsdId[] {
    return this.#tree?.osds.flatMap(({ id, isBypassed }) => (isBypassed ? [id] : [])) ?? [];
  }

  /** Pools whose copies may lie on one host, although others have disks, too. */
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

  /** Changes when the OSD or MDS map, the states of the placement groups or Ceph's health checks change. */
  get stamp(): string {
    return this.#stamp;
  }

  /** The states that placement groups had at the last look, such as `active+clean`. */
  get groupStates(): readonly string[] {
    return this.#groupStates;
  }

  /** How often Ceph was asked since the start. */
  get polls(): number {
    return this.#polls;
  }

  /** How many askings in a row were not answered. */
  get misses(): number {
    return this.#misses;
  }

  /** Whether the last asking was answered. */
  get answers(): boolean {
    return this.#answersNow;
  }

  /** As many OSDs are up as the largest pool, or else the default, has copies, and every pool takes data. */
  get storageReady(): boolean {
    const desired =
      this.#pools.length === 0 ? this.#defaultSize : Math.max(...this.#pools.map(({ size }) => size));
    return this.#answersNow && this.#takesData && (this.#health?.osds.up ?? 0) >= desired;
  }

  /**
   * Look now, or very soon after the last look. What is under way may have begun before what is to be seen, so then
   * once more.
   */
  refresh(): void {
    if (this.#polling === null) this.#pollIn(this.#polledAt + this.#gapMs() - this.#deps.steadyNow());
    else this.#again = true;
  }

  /** Look, and wait until a look that began after this call has ended, or for so long. */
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

  /** Resolves when the next look has ended, whenever that is. */
  nextPoll(): Promise<void> {
    return this.#nextPoll.promise;
  }

  /** No pause before the first look, nor before one that somebody waits for. */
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
    this.#requestedAt = this.#deps.steadyNow();
    const silenceTimer = setTimeout(this.#deps.onChange, silentAfterMs).unref();
    try {
      const call = { deadlineMs: callMs, signal: this.#stop.signal };
      const status = await ceph.status(call);
      // A monitor that has lost the others answers by itself, with what it last knew.
      if (status.quorum.length === 0)
        throw new MicrocephError("CEPH_UNREACHABLE", "the monitors have no quorum");
      const tree = await this.#treeOf(ceph, status, call);
      if (this.#pools.length === 0) {
        this.#defaultSize = await poolDefault(ceph, "osd_pool_default_size", call);
      }
      const complains = status.health.checks.some(({ code }) => olderKeyChecks.test(code));
      this.#olderKeys = complains ? await olderKeyHealth(ceph, call) : null;
      this.#health = healthOf(status, this.#deps.now());
      this.#quorum = status.quorum;
      this.#stamp = stampOf(status);
      this.#groupStates = Object.keys(status.pgs.states);
      this.#missesMonitor = status.health.checks.some(({ code }) => code === "MON_DOWN");
      this.#answersNow = true;
      this.#misses = 0;
      this.#deps.onPoll({ snapshot: { osds: osdsOf(tree), quorum: status.quorum }, epochs: status.epochs });
    } catch (error) {
      this.#answersNow = false;
      // Monitors that come back can have been made anew, with other maps of the same epochs.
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

  /** What is worth telling of when it changes. */
  #fingerprint(): string {
    const { health } = this;
    return JSON.stringify([
      ...[health && { ...health, asOf: "", usage: null, recovery: null }, this.#answersNow],
      ...[this.#sharing, this.#olderKeys],
    ]);
  }

  /** Pools and tree follow from the OSD map: what is known of one epoch is not asked for again. */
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
  // A scrub changes the state of a group, but not where its data is.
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
