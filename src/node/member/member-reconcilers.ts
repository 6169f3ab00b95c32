import { setTimeout as delay } from "node:timers/promises";
import { BuildPhase, restoreTimers } from "../../ceph/daemons/build-timers.ts";
import { lastLoggedError } from "../../ceph/daemons/last-error.ts";
import { restoreMgrPriority } from "../../ceph/daemons/mgr.ts";
import { listLocalOsds } from "../../ceph/daemons/osd.ts";
import { OsdReports } from "../../ceph/daemons/osd-reports.ts";
import { kinds } from "../../control/decisions.ts";
import { wholeMaps } from "../../control/monitors/renumber.ts";
import { messageOf } from "../../errors/microceph-error.ts";
import { giveMemoryBack } from "../../process/give-memory-back.ts";
import { sharedLook } from "../../process/shared-look.ts";
import type {
  FailedProbe,
  HeldVirtualIp,
  MemoryFacts,
  NodeFacts,
} from "../../state/document/cluster-document.ts";
import { mostOfFacts } from "../../state/document/entry-schemas.ts";
import { fitFacts } from "../../state/document/fit-facts.ts";
import { newestFormat } from "../../version/formats.ts";
import { productVersion } from "../../version/version.ts";
import { publishedAddresses } from "../interface-facts.ts";
import { fetchAccess } from "./ceph-access.ts";
import { cephLinks } from "./ceph-links.ts";
import { networksOf } from "./cluster-facts.ts";
import { CrashLoops, hasStarted } from "./crash-loops.ts";
import { type DaemonFacts, readDaemonFacts } from "./daemon-facts.ts";
import { documentReconcilers } from "./document-reconcilers.ts";
import { reportFormatInUse } from "./format-switch.ts";
import { heldVirtualIps } from "./held-virtual-ips.ts";
import { KillWatch } from "./kill-watch.ts";
import { LinkReconciler } from "./link-reconciler.ts";
import type { MemberContext } from "./member-context.ts";
import { dropMonitor } from "./own-monitor.ts";
import { ReconcilerRunner } from "./reconciler.ts";
import { RollbackWatch } from "./rollback-watch.ts";
import { slowLinks } from "./slow-links.ts";

const periodMs = 10_000;
/** Periods between two readings of daemons that are well: the runner and the watch of the disks tell of changes. */
const daemonsEvery = 6;
/** Milliseconds between two such readings at least: each of many OSDs that start tells of several changes. */
const factsGapMs = 400;
const callMs = 15_000;
/** Milliseconds without a decision after which the cluster counts as built. */
const builtMs = 30_000;
/** With more of them in the cluster OSDs report as often as they do by themselves. */
const maxFastReportingOsds = 32;

/**
 * What must be so on a member in the end: its facts are in the document, it knows how to reach Ceph, its ceph.conf
 * follows the monitor map, and whatever the daemon's features see to. Looked at on every change; now and then for what
 * changes without a word.
 */
export class MemberReconcilers {
  readonly links: LinkReconciler;
  readonly #runtime: MemberContext;
  readonly #runners: readonly ReconcilerRunner[];
  #timer: NodeJS.Timeout | undefined;
  #isApplying = false;
  /** Epoch of the monitors' map that ceph.conf has followed; forgotten now and then, as files can change. */
  #appliedEpoch: number | null = null;
  #monitorsDecided = 0;
  readonly #buildPhase: BuildPhase;
  readonly #reports: OsdReports;
  readonly #kills = new KillWatch();
  readonly #crashLoops: CrashLoops;
  readonly #rollback: RollbackWatch;
  #stop = new AbortController();
  #daemons: DaemonFacts | null = null;
  /** Periods since they were read. */
  #daemonsAge = 0;
  #virtualIps: readonly HeldVirtualIp[] = [];
  #memory: MemoryFacts | undefined;
  readonly #failedProbes = new Map<string, FailedProbe>();
  readonly #publishSoon = sharedLook(() =>
    this.#gatherFacts().catch((error) =>
      this.#runtime.deps.log.warn(
        { error: messageOf(error) },
        "could not publish this node's addresses, disks and services to the other members",
      ),
    ),
  );
  readonly #publishThrottled = sharedLook(async () => {
    if (this.#stop.signal.aborted) return;
    this.#daemonsAge = daemonsEvery;
    await this.#publishSoon();
    await delay(factsGapMs, undefined, { ref: false });
  });

  constructor(runtime: MemberContext) {
    this.#runtime = runtime;
    this.links = new LinkReconciler(runtime);
    const { cephNode, log, reconcilers } = runtime.deps;
    const all = [fetchAccess, dropMonitor, documentReconcilers, reportFormatInUse, ...reconcilers].flatMap(
      (make) => make(runtime),
    );
    this.#rollback = new RollbackWatch(runtime);
    this.#runners = [...all, this.#rollback.task].map((one) => new ReconcilerRunner(one, log));
    this.#crashLoops = new CrashLoops({
      lastError: (unit) => lastLoggedError(cephNode.deps, unit),
      serves: async (unit) =>
        !this.#failedProbes.has(cephNode.kinds.typeOfUnit(unit)) && hasStarted(cephNode.deps, unit),
    });
    this.#buildPhase = new BuildPhase({
      quietMs: builtMs,
      isFailingOver: () => this.links.isFailingOver,
      restoreTimers: async () => {
        const { paths } = cephNode.deps;
        const restored = await Promise.all(
          (["mon", "mgr"] as const).map((type) => restoreTimers(paths, type, runtime.handle)),
        );
        // Whoever waited for an OSD to come up may have been killed.
        for (const { osd } of await listLocalOsds({ paths })) await restoreTimers(paths, "osd", String(osd));
        await restoreMgrPriority(cephNode.deps, runtime.handle);
        if (restored.includes(true))
          log.info(
            "the cluster is idle, so Ceph's timers are back to normal; they had been shortened to speed up Ceph's start",
          );
        await giveMemoryBack(this.#stop.signal);
      },
      onError: (error) =>
        log.warn(
          { error: messageOf(error) },
          "could not restore the intervals that were shortened to speed up Ceph's start",
        ),
    });
    this.#reports = new OsdReports({
      paths: () => cephNode.deps.paths,
      osds: async () => (await listLocalOsds(cephNode.deps)).map(({ osd }) => osd),
      onError: (error) => log.warn({ error: messageOf(error) }, "could not list this node's OSDs"),
    });
  }

  /** While a small Ceph is built, the OSDs of this node report what became of each OSD map. */
  osdMapSeen(epoch: number | null, osds: number): void {
    if (epoch !== null && osds <= maxFastReportingOsds && !this.#buildPhase.isOver)
      this.#reports.mapSeen(epoch);
    // A failing OSD may have come up.
    if (this.#daemons?.facts.failing?.includes("osd")) this.publishFacts();
  }

  start(): void {
    this.#stop = new AbortController();
    this.#timer = setInterval(() => this.reconcile(), periodMs);
    this.#timer.unref();
    this.#buildPhase.noteDecisions(this.#runtime.journal.entries().length);
    this.reconcile();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#buildPhase.stop();
    this.#reports.stop();
    this.links.stop();
    this.#stop.abort();
  }

  reconcile(): void {
    this.#appliedEpoch = null;
    // Addresses change without a word, and of two tellings at once the older may come last.
    this.#daemonsAge += 1;
    this.#publishSoon();
    this.links.reconcile();
    for (const one of this.#runners) one.trigger(this.#stop.signal);
  }

  /** Who is missed from here alone has changed: the others are told, and Ceph is led around it. */
  unreachedChanged(): void {
    void this.settleFacts();
    this.links.reconcile();
  }

  documentChanged(): void {
    this.#trigger("document");
    this.links.reconcile();
  }

  journalChanged(): void {
    this.#trigger("journal");
    const entries = this.#runtime.journal.entries();
    this.#buildPhase.noteDecisions(entries.length);
    const changes: readonly string[] = [kinds.monitor, kinds.monitorOut, ...wholeMaps];
    const monitors = entries.filter(({ kind, state }) => changes.includes(kind) && state === "done").length;
    if (monitors === this.#monitorsDecided) return;
    this.#monitorsDecided = monitors;
    this.applyMonMap();
    this.publishFacts();
  }

  #trigger(change: "journal" | "document"): void {
    for (const one of this.#runners)
      if (one.reconciler.triggers.includes(change)) one.trigger(this.#stop.signal);
  }

  /** Say in the document what this node is now, within a second. */
  publishFacts(): void {
    void this.#publishThrottled();
  }

  /** As `publishFacts`, and what was gathered is in the document when it resolves: at the end of a job. */
  async settleFacts(): Promise<void> {
    this.#daemonsAge = daemonsEvery;
    await this.#publishSoon();
    try {
      this.#runtime.document.flushFacts();
    } catch (error) {
      this.#runtime.deps.log.warn(
        { error: messageOf(error) },
        "could not store this node's addresses, disks and services yet",
      );
    }
  }

  reportProbe(service: string, failure: Omit<FailedProbe, "service"> | null): void {
    if (failure === null) this.#failedProbes.delete(service);
    else this.#failedProbes.set(service, { service, ...failure });
    void this.settleFacts();
  }

  reportMemory(memory: MemoryFacts): void {
    this.#memory = memory;
    const isRunning = this.#timer !== undefined && !this.#stop.signal.aborted;
    if (isRunning) void this.#publishSoon();
  }

  /** ceph.conf follows the monitor map; one question at a time, and none about an epoch that it has followed. */
  applyMonMap(seen: number | null = null): void {
    const { commands } = this.#runtime.deps.cephNode;
    if (commands === null || this.#isApplying || (seen !== null && seen === this.#appliedEpoch)) return;
    this.#isApplying = true;
    commands
      .monMap({ deadlineMs: callMs })
      .then(async (map) => {
        await this.#runtime.deps.cephNode.follow(map);
        this.#appliedEpoch = map.epoch;
      })
      .catch((error) =>
        this.#runtime.deps.log.debug({ error: messageOf(error) }, "could not read the monitor map"),
      )
      .finally(() => {
        this.#isApplying = false;
      });
  }

  async #gatherFacts(): Promise<void> {
    const { settings } = this.#runtime.options;
    const { cephNode, versions, interfaces, disks, now } = this.#runtime.deps;
    if (!this.#daemons?.isWell || this.#daemonsAge >= daemonsEvery) {
      this.#daemons = null;
      this.#daemonsAge = 0;
      this.#daemons = await readDaemonFacts(cephNode, this.#crashLoops, now());
    }
    const unreached = this.#runtime.presence.unreached().sort().slice(0, mostOfFacts.unreached);
    this.#virtualIps = heldVirtualIps(cephNode.deps.memory, this.#virtualIps, now());
    const virtualIps = this.#virtualIps.slice(0, mostOfFacts.virtualIps);
    const rollback = this.#rollback.facts;
    const etcd = this.#runtime.voter.etcdFacts;
    const killed = this.#kills.note(this.#daemons.units, this.#runtime.deps.steadyNow());
    const networks = networksOf(this.#runtime.journal.entries());
    const slow = slowLinks(interfaces(), [networks?.publicNetwork, networks?.clusterNetwork].join());
    // After a restart, the last published budget stays until the first new one is known.
    const published = this.#runtime.document.view().nodes[this.#runtime.self]?.memory;
    // Each start of a failing monitor makes its target pending for a moment.
    const isTransient =
      this.#daemons.facts.failing?.includes("mon") &&
      this.#memory?.daemons.some(({ source }) => source === "pending");
    const memory = isTransient ? published : (this.#memory ?? published);
    const facts: NodeFacts = {
      name: settings.name,
      addresses: publishedAddresses(interfaces(), this.#runtime.publicNetwork()),
      meshPort: this.#runtime.mesh.port,
      lobbyPort: settings.lobbyPort,
      version: productVersion,
      format: newestFormat,
      cephVersion: versions.ceph,
      etcdVersion: versions.etcd,
      disks: disks(),
      updatedAt: new Date(now()).toISOString(),
      ...this.#daemons.facts,
      ...(unreached.length > 0 && { unreached }),
      ...(virtualIps.length > 0 && { virtualIps }),
      ...(rollback && { rollback }),
      ...(etcd && { etcd }),
      ...(this.#failedProbes.size > 0 && { notAnswering: [...this.#failedProbes.values()] }),
      ...(killed.length > 0 && { killed: killed.slice(0, mostOfFacts.exits) }),
      ...(slow.length > 0 && { slowLinks: slow }),
      ...(memory && { memory }),
      namesMemory: true,
      knowsOrigin: true,
      serviceKinds: cephNode.kinds.services.map(({ type }) => type),
      announcesName: true,
      separatesClientLists: true,
      cephLinks: cephLinks(interfaces(), this.#runtime.publicNetwork()),
    };
    this.#runtime.document.setFacts(fitFacts(facts));
  }
}
