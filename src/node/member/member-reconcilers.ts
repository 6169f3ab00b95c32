import { setTimeout as delay } from "node:timers/promises";
import type { MonMap } from "#ceph/command/commands.ts";
import { BuildPhase, restoreTimers } from "#ceph/daemons/build-timers.ts";
import { unitName } from "#ceph/daemons/deps.ts";
import { lastLoggedError } from "#ceph/daemons/last-error.ts";
import { restoreMgrPriority } from "#ceph/daemons/mgr.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { OsdReports } from "#ceph/daemons/osd/osd-reports.ts";
import { kinds } from "#control/decisions.ts";
import { wholeMaps } from "#control/monitors/renumber.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { coalesceCalls } from "#process/coalesce-calls.ts";
import { giveMemoryBack } from "#process/give-memory-back.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import type { HeldVirtualIp, NodeFacts } from "#state/document/cluster-document.ts";
import { type FactKind, ReportedFacts } from "#state/document/fact-kind.ts";
import { fitFacts } from "#state/document/fit-facts.ts";
import { factLimits } from "#state/document/node-facts.ts";
import { runningBuild } from "#version/build.ts";
import { newestFormat } from "#version/formats.ts";
import { productVersion } from "#version/version.ts";
import { publishedAddresses } from "../network/interface-facts.ts";
import { fetchAccess } from "./ceph-access.ts";
import { networksOf } from "./cluster-facts.ts";
import { documentReconcilers } from "./document-reconcilers.ts";
import { cephLinks } from "./facts/ceph-links.ts";
import { CrashLoops, failedProbesFact, hasStarted } from "./facts/crash-loops.ts";
import { type DaemonFacts, readDaemonFacts } from "./facts/daemon-facts.ts";
import { heldVirtualIps } from "./facts/held-virtual-ips.ts";
import { KillWatch } from "./facts/kill-watch.ts";
import { slowLinks } from "./facts/slow-links.ts";
import { reportFormatInUse } from "./formats/format-switch.ts";
import { logOutdatedMembers } from "./formats/outdated-members.ts";
import type { MemberContext } from "./member-context.ts";
import { dropMonitor, rejoinMonitor } from "./monitors/own-monitor.ts";
import { LinkReconciler } from "./network/link-reconciler.ts";
import { type Reconciler, type ReconcilerFactory, reconcilerTask } from "./reconciler.ts";
import { healLostStore } from "./recovery/lost-store.ts";
import { RollbackWatch } from "./recovery/rollback-watch.ts";

/** The reconciler that repairs damaged files while the node runs, and copies the files that have changed. */
const repairFiles: ReconcilerFactory = ({ deps }) => [
  {
    triggers: ["journal"],
    failureMessage: "could not write Ceph's configuration again",
    run: () => deps.cephNode.repairFiles(),
  },
];

const periodMs = 10_000;
/**
 * While all Ceph daemons are healthy, their status is read only once in this many periodic runs. That is often enough,
 * because the process runner and the disk watcher trigger a read whenever something changes.
 */
const daemonsEvery = 6;
/** The minimum time between two reads of the daemons. When many OSDs start, each reports several changes. */
const factsGapMs = 400;
const callMs = 15_000;
/** After this long without a decision, the cluster's setup counts as finished. */
const builtMs = 30_000;
/**
 * While a cluster is being set up, OSDs are prompted to report their placement groups early. That is done only in
 * clusters with at most this many OSDs.
 */
const maxFastReportingOsds = 32;

/**
 * Runs a member's reconcilers. They publish its facts in the document, fetch Ceph's access data, update
 * ceph.conf from the monitor map, and do whatever the features have registered. They run on every change, and
 * periodically for changes that cause no event.
 */
export class MemberReconcilers {
  readonly links: LinkReconciler;
  readonly #runtime: MemberContext;
  readonly #tasks: ReadonlyMap<Reconciler, PeriodicTask>;
  /** One timer triggers all reconcilers, so that they start in the order of their list. */
  readonly #timer = new PeriodicTask(() => this.reconcile());
  #isApplying = false;
  /**
   * The epoch of the monitor map from which ceph.conf was last updated. The epoch is reset to null on every periodic
   * run, so that ceph.conf is updated again in case someone has edited the file.
   */
  #appliedEpoch: number | null = null;
  #monMap: MonMap | null = null;
  #monitorsDecided = 0;
  readonly #buildPhase: BuildPhase;
  readonly #reports: OsdReports;
  readonly #kills = new KillWatch();
  readonly #crashLoops: CrashLoops;
  readonly #rollback: RollbackWatch;
  #stop = new AbortController();
  #daemons: DaemonFacts | null = null;
  /** The number of periodic runs since the status of the Ceph daemons was last read. */
  #daemonsAge = 0;
  #virtualIps: readonly HeldVirtualIp[] = [];
  readonly #reported: ReportedFacts;
  readonly #publishSoon = coalesceCalls(() =>
    this.#gatherFacts().catch((error) =>
      this.#runtime.deps.log.warn(
        { error: messageOf(error) },
        "could not publish this node's addresses, disks and services to the other members",
      ),
    ),
  );
  readonly #publishThrottled = coalesceCalls(async () => {
    if (this.#stop.signal.aborted) return;
    this.#daemonsAge = daemonsEvery;
    await this.#publishSoon();
    await delay(factsGapMs, undefined, { ref: false });
  });

  constructor(runtime: MemberContext) {
    this.#runtime = runtime;
    this.links = new LinkReconciler(runtime);
    const { cephNode, log, reconcilers, declarations } = runtime.deps;
    this.#reported = new ReportedFacts(declarations.keptFacts);
    const all = [
      fetchAccess,
      repairFiles,
      healLostStore,
      dropMonitor,
      rejoinMonitor,
      documentReconcilers,
      reportFormatInUse,
      logOutdatedMembers,
      ...reconcilers,
    ].flatMap((make) => make(runtime));
    this.#rollback = new RollbackWatch(runtime);
    this.#tasks = new Map([...all, this.#rollback.task].map((one) => [one, reconcilerTask(one, log)]));
    this.#crashLoops = new CrashLoops({
      lastError: (unit) => lastLoggedError(cephNode.deps, unit),
      serves: async (unit) =>
        !this.#reported
          .get(failedProbesFact)
          ?.some(({ service }) => service === cephNode.kinds.typeOfUnit(unit)) &&
        hasStarted(cephNode.deps, unit),
    });
    this.#buildPhase = new BuildPhase({
      quietMs: builtMs,
      isFailingOver: () => this.links.isFailingOver,
      restoreTimers: async () => {
        const { paths } = cephNode.deps;
        const restored = await Promise.all(
          (["mon", "mgr"] as const).map((type) => restoreTimers(paths, type, runtime.handle)),
        );
        // Restore the OSDs' default timers too. microcephd shortens an OSD's timers while it waits for the OSD to come
        // up, and normally restores them afterwards. They are still short if microcephd was killed during that wait.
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

  /**
   * While a small cluster is being set up, prompts this node's OSDs to report their placement groups after each
   * new OSD map.
   */
  osdMapSeen(epoch: number | null, osds: number): void {
    if (epoch !== null && osds <= maxFastReportingOsds && !this.#buildPhase.isOver)
      this.#reports.mapSeen(epoch);
    // If an OSD of this node is reported as failing, publish the facts again: the new OSD map may mean that it is up.
    if (this.#daemons?.facts.failing?.includes("osd")) this.publishFacts();
  }

  start(): void {
    this.#stop = new AbortController();
    for (const task of this.#tasks.values()) task.start();
    this.#timer.start(periodMs);
    this.#buildPhase.noteDecisions(this.#runtime.journal.entries().length);
    this.reconcile();
  }

  stop(): void {
    void this.#timer.stop();
    this.#buildPhase.stop();
    this.#reports.stop();
    this.links.stop();
    this.#stop.abort();
    for (const task of this.#tasks.values()) void task.stop();
  }

  reconcile(): void {
    this.#appliedEpoch = null;
    // Publish this node's facts on every periodic run, even if no change is known. The host's addresses can change
    // without an event. Also, a delayed write of older facts may have overwritten the newer facts in the document.
    this.#daemonsAge += 1;
    this.#publishSoon();
    this.links.reconcile();
    for (const task of this.#tasks.values()) task.trigger();
  }

  /**
   * Called when there is a change in which members this node cannot reach although other members can. Publishes the
   * list of those members, and updates the routing of Ceph's I/O around the broken links.
   */
  unreachedChanged(): void {
    void this.settleFacts();
    this.links.reconcile();
  }

  documentChanged(): void {
    this.trigger("document");
    this.links.reconcile();
  }

  journalChanged(): void {
    this.trigger("journal");
    const entries = this.#runtime.journal.entries();
    this.#buildPhase.noteDecisions(entries.length);
    const changes: readonly string[] = [kinds.monitor, kinds.monitorOut, ...wholeMaps];
    const monitors = entries.filter(({ kind, state }) => changes.includes(kind) && state === "done").length;
    if (monitors === this.#monitorsDecided) return;
    this.#monitorsDecided = monitors;
    this.applyMonMap();
    this.publishFacts();
  }

  /** Runs the reconcilers that this kind of change triggers. */
  trigger(change: Reconciler["triggers"][number]): void {
    for (const [{ triggers }, task] of this.#tasks) if (triggers.includes(change)) task.trigger();
  }

  /** Publishes this node's current facts in the document, within a second. */
  publishFacts(): void {
    void this.#publishThrottled();
  }

  /** Like `publishFacts`, but resolves once the facts are in the document. Jobs call this before they end. */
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

  report<Report>(kind: FactKind<unknown, Report>, report: NoInfer<Report> | null): void {
    this.#reported.set(kind, report);
    if (kind.isUrgent) void this.settleFacts();
    else if (this.#timer.isStarted) void this.#publishSoon();
  }

  /**
   * Updates ceph.conf from the monitor map. `seen` is the map's epoch, if the caller knows it. Does nothing if
   * ceph.conf already reflects that epoch, or if another update is running.
   */
  applyMonMap(seen: number | null = null): void {
    const { commands } = this.#runtime.deps.cephNode;
    if (seen !== this.#monMap?.epoch) this.#monMap = null;
    if (commands === null || this.#isApplying || (seen !== null && seen === this.#appliedEpoch)) return;
    this.#isApplying = true;
    Promise.resolve(this.#monMap ?? commands.monMap({ deadlineMs: callMs }))
      .then(async (map) => {
        this.#monMap = map;
        await this.#runtime.deps.cephNode.applyMonMap(map);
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
    const unreached = this.#runtime.presence.unreached().sort().slice(0, factLimits.unreached);
    this.#virtualIps = heldVirtualIps(cephNode.deps.memory, this.#virtualIps, now());
    const virtualIps = this.#virtualIps.slice(0, factLimits.virtualIps);
    const rollback = this.#rollback.facts;
    const etcd = this.#runtime.voter.etcdFacts;
    const stuckVoterChange = this.#runtime.voter.stuckChange;
    const networks = networksOf(this.#runtime.journal.entries());
    const slow = slowLinks(interfaces(), [networks?.publicNetwork, networks?.clusterNetwork].join());
    const partitions = this.#runtime.deps
      .partitions()
      .toSorted((a, b) => Number(b.available) - Number(a.available))
      .slice(0, factLimits.partitions);
    const gathered: NodeFacts = {
      name: settings.name,
      addresses: publishedAddresses(interfaces(), this.#runtime.publicNetwork()),
      meshPort: this.#runtime.mesh.port,
      lobbyPort: settings.lobbyPort,
      version: productVersion,
      ...(runningBuild !== null && { build: runningBuild }),
      format: newestFormat,
      cephVersion: versions.ceph,
      etcdVersion: versions.etcd,
      disks: disks(),
      ...(partitions.length > 0 && { partitions }),
      updatedAt: new Date(now()).toISOString(),
      ...this.#daemons.facts,
      ...(unreached.length > 0 && { unreached }),
      ...(virtualIps.length > 0 && { virtualIps }),
      ...(rollback && { rollback }),
      ...(etcd && { etcd }),
      ...(stuckVoterChange && { stuckVoterChange }),
      ...(slow.length > 0 && { slowLinks: slow }),
      namesMemory: true,
      knowsOrigin: true,
      serviceKinds: cephNode.kinds.services.map(({ type }) => type),
      announcesName: true,
      separatesClientLists: true,
      cephLinks: cephLinks(interfaces(), this.#runtime.publicNetwork()),
    };
    const { document, self } = this.#runtime;
    const facts = this.#reported.addTo(gathered, document.view().nodes[self]);
    for (const { osd, fault } of facts.osds)
      if (fault === "hung") this.#kills.expectKill(unitName("osd", osd));
    const killed = this.#kills.note(this.#daemons.units, this.#runtime.deps.steadyNow());
    document.setFacts(
      fitFacts({ ...facts, ...(killed.length > 0 && { killed: killed.slice(0, factLimits.exits) }) }),
    );
  }
}
