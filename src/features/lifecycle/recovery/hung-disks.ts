import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { type DaemonDeps, daemonPid } from "#ceph/daemons/deps.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { useRestTimers } from "#ceph/daemons/rest-timers.ts";
import { probeDisk } from "#ceph/disks/disk-probe.ts";
import { layersOf, type Stall, StallMeter } from "#ceph/disks/stalls.ts";
import { GroupHistory } from "#ceph/placement/group-history.ts";
import { isServedWithout } from "#ceph/placement/hung-osds.ts";
import type { Placement } from "#ceph/placement/placement-model.ts";
import { readReported } from "#ceph/placement/read-reported.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { type HungOsd, isHung } from "#health/osd-faults.ts";
import type { OsdId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { hungOsds } from "#node/member/facts/hung-osds.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import type { FactKind } from "#state/document/fact-kind.ts";
import { coreFacts } from "#state/document/node-facts.ts";
import type { LocalStore } from "#state/store/local-store.ts";

const hungDisksFact: FactKind<NodeFacts["osds"], readonly HungOsd[]> = {
  key: "osds",
  schema: coreFacts.shape.osds,
  isUrgent: true,
  resolve: (hung, { osds }) => withHungDisks(osds, hung),
};

const sampleIntervalMs = 2_000;
/**
 * After a stall of this length, one block is read from the device. Some drivers count a request as in flight for ever,
 * and an idle disk would then seem to hang. A read that completes ends such a stall.
 */
const probeAfterMs = 20_000;
/** A large disk needs up to 30 s to spin up. */
const hungAfterMs = 34_000;
/** The time since the report lets the other members learn of this disk before either of two hosts acts. */
const takeDownAfterMs = hungAfterMs + 6_000;
/** Counters can be wrong, so an OSD is taken down only while a probe of its disk has waited for this long. */
const unansweredMs = 10_000;
/**
 * The placement groups are read at this interval, and more often while a disk stalls, while Ceph does not answer, and
 * after Ceph's state has changed. A reading proves nothing about an OSD that has started or recovered since.
 */
const historyIntervalMs = 600_000;
const urgentHistoryIntervalMs = 60_000;
const retryMs = 6_000;
const callTimeoutMs = 10_000;
const historyKey = "hung-disks/groups";
/** Over a longer gap, an OSD could have been emptied and partly refilled without ever being down. */
const maxStoredAgeMs = 3_600_000;
/** A disk that has completed no request for this long may have spun down. */
const mayBeAsleepMs = 50_000;
/** The requests that have queued during a spin-up complete within this time. */
const afterSpinUpMs = 4_000;
/** By default, a single operation of five seconds raises a warning for a day. */
const spinUpThresholds = {
  options: ["bluestore_log_op_age", "bluestore_log_omap_iterator_age", "bdev_debug_aio_log_age"],
  seconds: 30,
};

const links = { data: "block", db: "block.db", wal: "block.wal" } as const;

/** A block device of an OSD, with its directories in sysfs. */
interface Part {
  readonly osd: OsdId;
  readonly uuid: string;
  readonly role: HungOsd["role"];
  readonly path: string;
  readonly layers: readonly string[];
}

export interface HungDiskDeps {
  readonly daemons: DaemonDeps;
  readonly placement: Placement;
  readonly layersOf: (path: string) => Promise<readonly string[]>;
  /** The OSDs of all members that are reported as hung. */
  readonly hungOsds: () => readonly number[];
  /** Whether the last OSD map that this node has seen lists the OSD as down. */
  readonly isDown: (osd: OsdId) => boolean;
  /** A fingerprint that changes with the OSD map and with the states of the placement groups. */
  readonly cephStamp: () => string;
  readonly report: (hung: readonly HungOsd[]) => void;
  readonly store: Pick<LocalStore, "get" | "put">;
  /** Sends SIGKILL. */
  readonly kill: (pid: number) => void;
  readonly steadyNow: () => number;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/**
 * Reports the OSDs of this node whose disks hang, and takes them down where that is safe. Such an OSD still answers
 * heartbeats, so Ceph leaves it up, and every write to it waits.
 *
 * The OSD is killed and marked down. Its process cannot exit while it waits for the disk, but it never runs again, so it
 * cannot rejoin. When the disk answers, the process exits and its supervisor restarts it. Nothing has to be undone.
 */
export class HungDiskWatch {
  readonly #deps: HungDiskDeps;
  readonly #meter = new StallMeter();
  #parts: readonly Part[] = [];
  #hung: readonly HungOsd[] = [];
  /**
   * When the read of each running probe began, by path; Infinity until it has. A process that waits for a hung disk
   * cannot be ended, so each path gets one.
   */
  readonly #probing = new Map<string, number>();
  readonly #failedProbes = new Map<string, { readonly at: number; readonly error: string }>();
  readonly #spinUps = new Map<OsdId, { readonly restedAt: number; readonly isAllowed: boolean }>();
  #history: GroupHistory | null = null;
  /** `stamp` is null if the last reading has failed. */
  #historyRead: { readonly at: number; readonly stamp: string | null } = { at: -Infinity, stamp: null };
  #hasSampled = false;
  #judgedAt = -Infinity;
  /** These three are by the uuid of each OSD. */
  readonly #needed = new Set<string>();
  readonly #takenDownAt = new Map<string, number>();
  #reportedEarlier: readonly string[] = [];

  constructor(deps: HungDiskDeps) {
    this.#deps = deps;
  }

  /** When this watch last took an OSD down, in milliseconds since the epoch; 0 if it never has. */
  takenDownAt(uuid: string): number {
    return this.#takenDownAt.get(uuid) ?? 0;
  }

  /** After a restart of microcephd, keeps reporting these OSDs as hung until their disks complete a request. */
  continueReports(uuids: readonly string[]): void {
    this.#reportedEarlier = uuids;
  }

  /** Finds the block devices of this node's OSDs. @returns whether there are any */
  async findDevices(): Promise<boolean> {
    const { daemons, layersOf } = this.#deps;
    const parts: Part[] = [];
    for (const local of await listLocalOsds(daemons)) {
      const { osd, uuid, stopped } = local;
      for (const role of ["data", "db", "wal"] as const) {
        if (stopped || (role !== "data" && local[role] === null)) continue;
        const path = join(daemons.paths.dataDir("osd", osd), links[role]);
        const layers = await layersOf(path);
        if (layers.length > 0) parts.push({ osd, uuid, role, path, layers });
      }
    }
    this.#parts = parts;
    return parts.length > 0;
  }

  /** Reads the kernel's counters, and reports changes. It needs no Ceph. @returns whether a disk hangs */
  async sample(): Promise<boolean> {
    await this.#meter.sample(
      this.#parts.flatMap(({ layers }) => layers),
      this.#deps.steadyNow(),
    );
    for (const part of this.#stalls(probeAfterMs)) void this.#probe(part);
    // The first sample can show only that a request is in flight. From then on, a completed request ends the report.
    const continued = this.#stalls(this.#hasSampled ? 1 : 0).filter(({ uuid }) =>
      this.#reportedEarlier.includes(uuid),
    );
    this.#hasSampled = true;
    this.#reportedEarlier = continued.map(({ uuid }) => uuid);
    const hung = [...this.#stalls(hungAfterMs), ...continued];
    for (const uuid of this.#needed) if (!hung.some((one) => one.uuid === uuid)) this.#needed.delete(uuid);
    this.#report(hung.filter(({ uuid }, at) => hung.findIndex((one) => one.uuid === uuid) === at));
    return hung.length > 0;
  }

  /**
   * Raises an OSD's thresholds for slow operations while its data disk rests, and restores them afterwards. A DB or WAL
   * device does not count, because it can rest while the data disk is in use.
   */
  async allowSpinUps(): Promise<void> {
    const { daemons, steadyNow } = this.#deps;
    const dataDisks = this.#parts.filter(({ role }) => role === "data");
    const updates = dataDisks.map(async ({ osd, layers }) => {
      const before = this.#spinUps.get(osd);
      const isResting = this.#meter.quietMs(layers) >= mayBeAsleepMs;
      const restedAt = isResting ? steadyNow() : (before?.restedAt ?? -Infinity);
      const isAllowed = steadyNow() - restedAt <= afterSpinUpMs;
      if (isAllowed !== before?.isAllowed)
        await useRestTimers(daemons.paths.adminSocket("osd", String(osd)), spinUpThresholds, isAllowed);
      this.#spinUps.set(osd, { restedAt, isAllowed });
    });
    await Promise.all(updates);
  }

  /**
   * Reads the placement groups if that is due, and stores them. Their state is then known even after both the
   * manager and microcephd have restarted.
   */
  async recordGroups(call: CallOptions): Promise<void> {
    const at = this.#deps.steadyNow();
    const stamp = this.#deps.cephStamp();
    const isUrgent = this.#historyRead.stamp !== stamp || this.#stalls(retryMs).length > 0;
    const intervalMs = isUrgent ? urgentHistoryIntervalMs : historyIntervalMs;
    if (this.#parts.length === 0 || at - this.#historyRead.at < intervalMs) return;
    this.#historyRead = { at, stamp: null };
    const { placement, store, now } = this.#deps;
    const groups = this.#record(await placement.read(call)).toStored();
    this.#historyRead = { at, stamp };
    // The time is rounded down, so that unchanged readings are rarely written.
    const readAt = now() - (now() % (maxStoredAgeMs / 2));
    const stored = { osds: this.#parts.map(({ uuid }) => uuid), readAt, groups };
    if (!isDeepStrictEqual(stored, store.get(historyKey))) store.put(historyKey, stored);
  }

  /** Takes down each OSD whose disk has hung for long enough, if the other OSDs can serve its data. */
  async takeDown(ceph: Pick<CephCommands, "osdDump" | "run">, call: CallOptions): Promise<void> {
    const { placement, isDown, steadyNow } = this.#deps;
    const isUnanswered = (path: string): boolean =>
      steadyNow() - (this.#probing.get(path) ?? Infinity) >= unansweredMs;
    const due = (): Part[] =>
      this.#stalls(takeDownAfterMs).filter(({ osd, path }) => !isDown(osd) && isUnanswered(path));
    if (due().length === 0 || steadyNow() - this.#judgedAt < retryMs) return;
    this.#judgedAt = steadyNow();
    const hung = (): number[] => [
      ...this.#deps.hungOsds(),
      ...this.#stalls(hungAfterMs).map(({ osd }) => osd),
    ];
    const snapshot = await readReported(placement, call, hung());
    const history = this.#record(snapshot);
    const { osds } = await ceph.osdDump(call);
    // The uuid is compared too, because another OSD may have been given the number of a purged one.
    for (const { id: osd, uuid } of osds.filter(({ up }) => up)) {
      const isDue = (): boolean => due().some((part) => part.osd === osd && part.uuid === uuid);
      if (!isDue()) continue;
      const isSafe = await isServedWithout(placement, snapshot, { osd, hung: hung(), history }, call.signal);
      if (!isDue()) continue;
      if (isSafe) await this.#killAndMarkDown(osd, uuid, ceph, call);
      else this.#needed.add(uuid);
    }
  }

  #record(snapshot: PlacementSnapshot): GroupHistory {
    this.#history ??= this.#storedHistory();
    this.#history.record(snapshot);
    return this.#history;
  }

  /** The stored readings belong to this Ceph cluster only if this node still has one of the OSDs that it had then. */
  #storedHistory(): GroupHistory {
    const { store, now, daemons } = this.#deps;
    try {
      const stored = store.get<{ osds: string[]; readAt: number; groups: Json }>(historyKey);
      const isOwn = this.#parts.some(({ uuid }) => stored?.osds.includes(uuid));
      const isRecent = stored !== undefined && Math.abs(now() - stored.readAt) <= maxStoredAgeMs;
      return new GroupHistory(isOwn && isRecent ? stored.groups : undefined);
    } catch (error) {
      daemons.log.warn({ error: messageOf(error) }, "could not load the stored states of placement groups");
      return new GroupHistory();
    }
  }

  /** If microcephd dies between the two steps, the killed OSD misses its heartbeats, and Ceph marks it down. */
  async #killAndMarkDown(
    osd: OsdId,
    uuid: string,
    ceph: Pick<CephCommands, "run">,
    call: CallOptions,
  ): Promise<void> {
    const { daemons, kill, now } = this.#deps;
    daemons.log.error({ osd }, "a disk of the OSD does not answer, so the OSD is taken down");
    this.#needed.delete(uuid);
    this.#takenDownAt.set(uuid, now());
    const pid = await daemonPid(daemons, "osd", osd);
    if (pid !== null) kill(pid);
    // Unless Ceph knows that the process is dead, the other OSDs first wait 16 s for its read lease to expire.
    await ceph.run(["osd", "down", String(osd), ...(pid === null ? [] : ["--definitely-dead"])], call);
  }

  #stalls(leastMs: number): (Part & Stall)[] {
    return this.#parts.flatMap((part) => {
      const stall = this.#meter.stallOf(part.layers);
      return stall !== null && stall.ms >= leastMs ? { ...part, ...stall } : [];
    });
  }

  async #probe({ osd, path, layers }: Part): Promise<void> {
    const { daemons, steadyNow } = this.#deps;
    const failed = this.#failedProbes.get(path);
    if (this.#probing.has(path) || steadyNow() - (failed?.at ?? -Infinity) < probeAfterMs) return;
    this.#probing.set(path, Infinity);
    try {
      await probeDisk(daemons.run, path, () => this.#probing.set(path, steadyNow()));
      this.#failedProbes.delete(path);
      this.#meter.noteAnswer(layers);
    } catch (cause) {
      const error = messageOf(cause);
      if (error !== failed?.error) daemons.log.warn({ osd, path, error }, "could not probe a stalled disk");
      this.#failedProbes.set(path, { at: steadyNow(), error });
    } finally {
      this.#probing.delete(path);
    }
  }

  #report(stalls: readonly (Part & Stall)[]): void {
    const hung = stalls.map(({ uuid, role, disk }) => ({
      uuid,
      role,
      disk,
      isNeeded: this.#needed.has(uuid),
    }));
    if (isDeepStrictEqual(hung, this.#hung)) return;
    this.#hung = hung;
    this.#deps.report(hung);
  }
}

/** The watch of a member, and the reconciler that runs it. */
export function watchHungDisks(member: MemberContext): { watch: HungDiskWatch; reconciler: Reconciler } {
  const { cephNode, store, steadyNow, now, log } = member.deps;
  const watch = new HungDiskWatch({
    daemons: cephNode.deps,
    placement: cephNode.placement,
    layersOf,
    hungOsds: () => hungOsds(member),
    isDown: (osd) => member.cephView.osds?.get(osd)?.up === false,
    cephStamp: () => member.cephView.stamp,
    report: (hung) => member.reconcilers.report(hungDisksFact, hung),
    store,
    kill: (pid) => process.kill(pid, "SIGKILL"),
    steadyNow,
    now,
  });
  // Sampling has a task of its own, so that it continues while Ceph does not answer.
  const takingDown = new PeriodicTask(
    async (signal) => {
      if (cephNode.commands === null) return;
      await watch.takeDown(cephNode.commands, { deadlineMs: callTimeoutMs, signal, urgent: true });
    },
    (error) =>
      log.warn({ error: messageOf(error) }, "could not take down the OSD of a hung disk; will retry"),
  );
  const allowing = new PeriodicTask(
    () => watch.allowSpinUps(),
    (error) =>
      log.debug({ error: messageOf(error) }, "could not set an OSD's thresholds for slow operations"),
  );
  const sampling = new PeriodicTask(
    async () => {
      if (await watch.sample()) void takingDown.runNow();
      void allowing.runNow();
    },
    (error) => log.warn({ error: messageOf(error) }, "could not check whether a disk hangs"),
  );
  const recording = new PeriodicTask(
    (signal) => watch.recordGroups({ deadlineMs: callTimeoutMs, signal }),
    (error) => log.debug({ error: messageOf(error) }, "could not record the placement groups"),
  );
  const tasks = [sampling, takingDown, recording];
  const run = async (signal: AbortSignal): Promise<void> => {
    const published = member.document.view().nodes[member.self]?.osds ?? [];
    if (!(await watch.findDevices()) || sampling.isStarted || signal.aborted) return;
    watch.continueReports(published.flatMap(({ uuid, fault }) => (isHung(fault) ? uuid : [])));
    signal.addEventListener("abort", () => void Promise.all(tasks.map((task) => task.stop())));
    takingDown.start();
    recording.start(retryMs);
    await sampling.start(sampleIntervalMs).runNow();
  };
  const failureMessage = "could not find the block devices of this node's OSDs";
  return { watch, reconciler: { triggers: [], failureMessage, level: "debug", run } };
}

/** The faults that say less about an OSD than a hung disk does. */
const weakerFaults: readonly unknown[] = [undefined, "other", "killed", "failing-needed"];

/** Adds the hung disks to the facts about this node's OSDs. */
function withHungDisks(osds: NodeFacts["osds"], hung: readonly HungOsd[]): NodeFacts["osds"] {
  return osds.map((facts) => {
    const found = hung.find(({ uuid }) => uuid === facts.uuid);
    if (found === undefined || !weakerFaults.includes(facts.fault)) return facts;
    const { role, disk, isNeeded } = found;
    const { devices = [] } = facts;
    const device = devices.find((one) => one.role === role && one.name === disk);
    const marked = { role, name: disk, model: "", serial: "", bytes: 0, ...device, isHung: true };
    return {
      ...facts,
      reason: `its ${role === "data" ? "disk" : `${role.toUpperCase()} device`} ${disk} does not answer`,
      fault: isNeeded ? "hung-needed" : "hung",
      devices: [marked, ...devices.filter((one) => one !== device)],
    };
  });
}
