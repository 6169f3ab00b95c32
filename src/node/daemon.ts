import { join } from "node:path";
import type { Logger } from "pino";
import type { AvailableDisk } from "#api/contract/disks.ts";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { prestartCeph } from "#ceph/command/ceph-runner.ts";
import { PrestartedCeph } from "#ceph/command/prestarted-ceph.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { startMovedOsds } from "#ceph/daemons/osd/osd-control.ts";
import type { DeviceOwner } from "#ceph/disks/device-owners.ts";
import { Exclusive } from "#ceph/disks/exclusive.ts";
import { Zeroings } from "#ceph/disks/zeroing/zeroings.ts";
import type { BudgetedDaemon } from "#ceph/plan/memory-budget.ts";
import type { CephNode } from "#control/ceph-node.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { features } from "#features/features.ts";
import { removeTemporaries } from "#files/atomic-file.ts";
import { removeTemporaryDirectories } from "#files/temporary-file.ts";
import type { Condition } from "#health/condition.ts";
import type { Handle } from "#ids/ids.ts";
import type { NodeIdentity } from "#mesh/identity/node-identity.ts";
import type { InterfaceFact } from "#mesh/membership/cidr.ts";
import type { Membership } from "#mesh/membership/membership.ts";
import { runProgram } from "#process/run-program.ts";
import { warmUpDocument } from "#state/document/automerge-map.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { checkStoredFormat } from "#state/store/newer-store.ts";
import { runningBuild } from "#version/build.ts";
import { productVersion } from "#version/version.ts";
import type { DuplicateGuard } from "./duplicates/duplicate-guard.ts";
import type { EventLog } from "./events/event-log.ts";
import { declarationsOf, kindsOf } from "./feature.ts";
import { CephRuntime } from "./installation/ceph-runtime.ts";
import type { ProgramVersions } from "./installation/program-versions.ts";
import { SnapRefresh } from "./installation/snap-refresh.ts";
import type { Jobs } from "./jobs.ts";
import type { NamedMember } from "./member/cluster-report.ts";
import type { MemberContext } from "./member/member-context.ts";
import { osdDisks } from "./member/osd-disks.ts";
import { discardInterruptedRestore } from "./member/voting/voter-record.ts";
import { MemberLife, storeHandle } from "./member-life.ts";
import { LoopWatch } from "./metrics/loop-watch.ts";
import { nodeMetrics } from "./metrics/node.ts";
import type { MonitorRecord } from "./monitor-records.ts";
import { isHostLocalNode } from "./network/host-local.ts";
import { recentInterfaceFacts } from "./network/interface-facts.ts";
import { openPorts } from "./network/open-ports.ts";
import { recentOwnInterfaces } from "./network/own-interfaces.ts";
import type { StaticPeers } from "./network/static-peers.ts";
import { diskOwnersOf, makeCephNode } from "./node-ceph.ts";
import type { NodeContext, RemovedStorage, Resident, ResidentKind } from "./node-context.ts";
import { NodeDisks } from "./node-disks.ts";
import { type NodeParts, openParts } from "./node-parts.ts";
import { checkReset, finishReset, removeLeftoverCopies } from "./node-reset.ts";
import { Residents } from "./residents.ts";
import { runtimeOf } from "./runtime-of.ts";
import type { SavedConfiguration, SavedSetting } from "./saved-settings.ts";
import type { SecretStore } from "./secret-store.ts";
import type { RestartCause, WaitTools } from "./services/restart-wait.ts";
import type { DaemonSettings } from "./settings.ts";
import { InstanceLock } from "./startup/instance-lock.ts";
import { runStartupSteps, type StartupSteps } from "./startup/startup-steps.ts";
import { checkTrialFormat } from "./startup/trial-format.ts";

/** The services that the process (`main.ts`) provides to its daemon. */
interface DaemonHost<Daemon> {
  readonly log: Logger;
  /** Stops the daemon, and starts a new daemon in the same process. */
  readonly onReset: () => Promise<Daemon>;
  /** Restarts the whole process, unless a job is running. */
  readonly restartIfIdle: (reason: string) => void;
}

/** How long a prestarted `ceph` process waits to be used. It takes 15 MB of memory. */
const prestartTimeoutMs = 60_000;

/**
 * The composition root, which creates the components, gives them their dependencies and connects their events.
 * Ceph is started first, from the local disk, before anything that uses the network.
 */
export class Daemon implements NodeContext {
  readonly kinds = kindsOf(features);
  readonly settings: DaemonSettings;
  readonly loop = new LoopWatch(() => this.#parts?.health.checkSoon());
  /** Null outside of a snap. */
  readonly refresh: SnapRefresh | null;
  readonly disks: NodeDisks;
  readonly zeroings: Zeroings;
  readonly cephRuntime: CephRuntime;
  /** Serialises the operations on each of this node's disks. */
  readonly diskTurns = new Exclusive();
  readonly log: Logger;
  readonly #onReset: () => Promise<Daemon>;
  readonly #startedAt = Date.now();
  #interfaces: () => readonly InterfaceFact[];
  #lock: InstanceLock | undefined;
  #parts: Parts | undefined;
  readonly #stopped = new AbortController();
  readonly #prestartedCeph = new PrestartedCeph();
  readonly #residents = new Residents();
  readonly #life: MemberLife;
  readonly #apiOpen = Promise.withResolvers<void>();
  #apiOpening: Promise<void> | null = null;
  #starting: Promise<void> | null = null;
  #stopping: Promise<void> | null = null;

  constructor(settings: DaemonSettings, deps: DaemonHost<Daemon>) {
    this.settings = settings;
    this.#interfaces = recentInterfaceFacts(settings.interfaces, () => this.steadyNow());
    this.log = deps.log;
    this.#onReset = deps.onReset;
    this.#life = new MemberLife({
      settings,
      log: deps.log,
      node: this,
      cephNode: (handle) => this.#cephNode(handle),
      cluster: () => {
        const { discoveredPeers, api, store } = this.#require();
        // Replace the cached list of interfaces, because an operator may have chosen an address for this node
        // (`--microceph-ip`) a moment ago.
        this.#interfaces = this.#ownInterfaces(store);
        return {
          discoveredPeers,
          interfaces: () => this.#interfaces(),
          inject: async (request) => ({ ...(await api.inject(request)) }),
          restartIfIdle: deps.restartIfIdle,
          declarations: declarationsOf(features),
          reconcilers: [
            ...features.flatMap(({ reconcilers = [] }) => reconcilers),
            this.#residents.reconcilers,
          ],
          decisions: features.flatMap(({ decisions = [] }) => decisions),
          agentSteps: features.flatMap(({ agentSteps = [] }) => agentSteps),
          holdsData: (cluster) => features.some(({ holdsData }) => holdsData?.(cluster, this)),
          onFounding: features.flatMap(({ onFounding = [] }) => onFounding),
        };
      },
      readProgramVersions: () => this.cephRuntime.readVersions(),
      checkSoleMonitor: () => this.#residents.checkSoleMonitor(),
      announce: () => this.#announce(),
    });
    const onChange = (): void => this.#parts?.health.checkSoon();
    this.refresh =
      settings.snap === undefined ? null : new SnapRefresh({ run: runProgram, log: deps.log, onChange });
    this.cephRuntime = new CephRuntime(settings.stateDir, {
      log: deps.log,
      steadyNow: () => this.steadyNow(),
    });
    this.zeroings = new Zeroings(settings.stateDir);
    this.disks = new NodeDisks({
      owners: () => this.diskOwners(),
      onChange: () => this.cluster?.reconcilers.publishFacts(),
      onDevices: () => this.#startMovedOsds(),
      log: deps.log,
    });
  }

  conditions(mesh: MeshStatus): Condition[] {
    return features.flatMap((feature) => feature.conditions?.(this, mesh) ?? []);
  }

  memoryUse(): BudgetedDaemon[] {
    return features.flatMap((feature) => feature.memoryUse?.(runtimeOf(this), this) ?? []);
  }

  dependentsOf(member: NamedMember): string[] {
    return features.flatMap((feature) => feature.dependents?.(runtimeOf(this), member, this) ?? []);
  }

  get secrets(): SecretStore {
    return this.#residents.secrets;
  }

  notifyStorageRemoved(storage: RemovedStorage): void {
    for (const feature of features) feature.onStorageRemoved?.(runtimeOf(this), storage);
  }

  notifyShareRenamed(from: string, to: string): void {
    for (const feature of features) feature.onShareRenamed?.(runtimeOf(this), from, to);
  }

  async savedSettings(saved: SavedConfiguration, signal: AbortSignal): Promise<SavedSetting[]> {
    const lists = features.map(async (feature) => (await feature.savedSettings?.(saved, this, signal)) ?? []);
    return (await Promise.all(lists)).flat();
  }

  monitorRecords(services: DesiredServices): MonitorRecord[] {
    return features.flatMap((feature) => feature.monitorRecords?.(services) ?? []);
  }

  async awaitRestarts(cause: RestartCause, tools: WaitTools): Promise<void> {
    for (const feature of features) await feature.awaitRestarts?.(cause, this, tools);
  }

  resident<One extends Resident>(kind: ResidentKind<One>): One {
    return this.#residents.of(kind);
  }

  heard(): ReadonlySet<string> {
    return new Set(
      this.#require()
        .discovery.discovered()
        .flatMap(({ txt }) => txt.id ?? []),
    );
  }

  now(): number {
    return Date.now();
  }

  /** Milliseconds of a monotonic clock that starts at the Unix time of the daemon's start. */
  steadyNow(): number {
    return performance.timeOrigin + performance.now();
  }

  get cluster(): MemberContext | null {
    return this.#life.cluster;
  }

  get versions(): ProgramVersions {
    return this.cephRuntime.versions;
  }

  get identity(): NodeIdentity {
    return this.#require().identity;
  }

  get membership(): Membership {
    return this.#require().membership;
  }

  get duplicates(): DuplicateGuard {
    return this.#require().duplicates;
  }

  get staticPeers(): StaticPeers {
    return this.#require().staticPeers;
  }

  get store(): LocalStore {
    return this.#require().store;
  }

  get events(): EventLog {
    return this.#require().events;
  }

  get jobs(): Jobs {
    return this.#require().jobs;
  }

  start(): Promise<void> {
    this.#starting = this.#start();
    return this.#starting;
  }

  async #start(): Promise<void> {
    const { settings } = this;
    const log = this.log;
    // These checks come first, because a daemon must change nothing in a state that it refuses.
    checkStoredFormat(join(settings.stateDir, "state.db"));
    checkTrialFormat(settings.stateDir);
    this.#lock = InstanceLock.take(settings.stateDir);
    // From here on, only this process writes to the state directory.
    const left =
      (await removeTemporaryDirectories(cephPaths(settings.stateDir).run).catch(() => 0)) +
      (await removeTemporaries(settings.stateDir).catch(() => 0));
    if (left > 0) log.info({ files: left }, "removed temporary files left by an interrupted run");
    if (await finishReset(settings.stateDir)) log.info("this node was reset and is now a fresh node");
    await this.cephRuntime.open();
    await this.zeroings
      .open()
      .catch((error: unknown) =>
        log.error(
          { error: messageOf(error) },
          "removed disks are not erased further, and may still be readable",
        ),
      );
    const parts: NodeParts = await openParts(this, features, {
      started: () => this.#apiOpen.promise,
      metrics: () => nodeMetrics(this, parts.lobby, this.#startedAt),
      restart: () => void this.#restart(),
      interfaces: () => this.#interfaces(),
      membership: {
        onFounded: (founded) => this.#life.founded(founded),
        onMember: (certificate, contacts) => this.#life.member(certificate.handle, contacts),
        onReleased: (reason) => {
          this.events.emit("claim.released", { reason });
        },
        onRemoved: () => this.#life.removed(),
        onMemberIntroduced: (introduced) => this.cluster?.introduce(introduced),
        onAnnouncement: () => this.#announce(),
        onNeighbours: () => this.#neighboursChanged(),
      },
    });
    this.#parts = { ...parts, cephNode: null };
    if (parts.membership.lifecycle.state !== "member") {
      await removeLeftoverCopies(settings.stateDir).catch((error: unknown) =>
        log.warn({ error: messageOf(error) }, "could not delete the spare copies of a former cluster"),
      );
    }
    await discardInterruptedRestore(parts.store, settings.stateDir).catch((error: unknown) =>
      log.warn({ error: messageOf(error) }, "could not delete the data of an interrupted restore"),
    );
    this.#interfaces = this.#ownInterfaces(parts.store);
    this.#residents.make(this, features);
    const { events, health, discovery, duplicates } = parts;
    events.emit("daemon.started", { version: productVersion });

    const { mayRun } = duplicates;
    const startCeph = (): Promise<void> => this.#life.resume();
    if (mayRun) void startCeph();
    await openPorts(settings.meshPort, parts, { startCeph, stopped: this.#stopped.signal, log });
    if (!mayRun) await discovery.start();
    duplicates.start();
    if (mayRun) return this.#run(parts);

    // A node whose hardware has changed may be a clone, so it announces itself by mDNS during the check for duplicates.
    // Otherwise two clones that boot together could not find each other. A node on unchanged hardware only listens,
    // which finds a duplicate faster: an announcement would conflict with the duplicate's identical mDNS name, and hide
    // the duplicate until that conflict was resolved.
    if (duplicates.own.moved) this.#announce();
    await duplicates.whenCheckedOrSlow();
    if (this.#stopped.signal.aborted) return;
    const resume = (): Promise<void> => {
      void startCeph();
      return this.#run(parts);
    };
    if (duplicates.mayRun) return resume();
    // This machine may not use its member identity yet, because a duplicate was found or the check for duplicates is
    // still running. Open the API anyway, so that the operator can see why.
    await this.#openApi();
    health.start();
    void duplicates.whenRunning().then(() => {
      if (!this.#stopped.signal.aborted) this.#starting = resume();
      return this.#starting;
    });
  }

  async #run(parts: NodeParts): Promise<void> {
    await runStartupSteps(this.#startupSteps(parts));
    parts.jobs.resume();
    parts.health.start();
    this.loop.start();
    this.refresh?.start();
    this.log.info(
      { peer: parts.identity.peerId, version: productVersion, build: runningBuild },
      "microcephd is up",
    );
  }

  #openApi(): Promise<void> {
    this.#apiOpening ??= this.#require().api.start().then(this.#apiOpen.resolve);
    return this.#apiOpening;
  }

  async #restart(): Promise<void> {
    this.#require().api.handOver((await this.#onReset()).#require().api);
  }

  #startupSteps({ discovery, membership }: NodeParts): StartupSteps {
    const paths = cephPaths(this.settings.stateDir);
    return {
      isFresh: () => membership.lifecycle.state === "fresh" && !this.#stopped.signal.aborted,
      openApi: () => this.#openApi(),
      startDiscovery: async () => {
        await discovery.start();
        membership.start();
        this.#announce();
      },
      readProgramVersions: () => this.cephRuntime.readVersions(),
      scanDisks: () => this.disks.start(),
      warmUp: {
        ceph: () =>
          this.versions.ceph !== "" && prestartCeph(this.#prestartedCeph, { paths }, prestartTimeoutMs),
        document: warmUpDocument,
      },
    };
  }

  /** Stops everything. A second call, for example after another signal, returns the same promise. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    this.#stopped.abort();
    this.#life.close();
    // End the startup check for duplicates first, because the daemon's start may still be waiting for that check.
    await this.#parts?.duplicates.stop();
    await this.#starting?.catch(() => undefined);
    const parts = this.#parts;
    if (parts) {
      this.loop.stop();
      this.#prestartedCeph.stop();
      await this.refresh?.stop();
      await parts.duplicates.stop();
      parts.health.stop();
      await parts.discovery.stop();
      await parts.membership.stop();
      await parts.api.stop();
      await this.#residents.stop();
      await parts.jobs.stop();
      await this.disks.stop();
      await this.#life.stop();
      await parts.lobby.stop();
      await parts.cephNode?.stop();
      await parts.runner.close();
      parts.events.close();
      parts.store.close();
    }
    this.#lock?.release();
  }

  /** Resolves when the membership transitions that have begun are complete. */
  async settled(): Promise<void> {
    await this.#life.settled();
  }

  async availableDisks(): Promise<readonly AvailableDisk[]> {
    await Promise.all([this.disks.scan(), this.versions.ceph === "" && this.cephRuntime.readVersions()]);
    return this.disks.available;
  }

  #require(): Parts {
    if (!this.#parts) throw new MicrocephError("CANCELLED", "the daemon has not started yet");
    return this.#parts;
  }

  #ownInterfaces(store: LocalStore): () => readonly InterfaceFact[] {
    return recentOwnInterfaces(this.settings.interfaces, () => this.steadyNow(), {
      store,
      log: this.log,
      isHostLocal: () => isHostLocalNode(store, this.cluster),
    });
  }

  #cephNode(handle: Handle): CephNode {
    const parts = this.#require();
    const { runner, store } = parts;
    const { kinds, settings, log } = this;
    const ahead = this.#prestartedCeph;
    const interfaces = (): readonly InterfaceFact[] => this.#interfaces();
    const member = (): MemberContext => runtimeOf(this);
    parts.cephNode ??= makeCephNode(handle, {
      kinds,
      settings,
      runner,
      store,
      ahead,
      interfaces,
      log,
      member,
      osdDisks: () => (this.cluster === null ? new Map() : osdDisks(this.cluster)),
      zeroings: this.zeroings,
    });
    return parts.cephNode;
  }

  diskOwners(): Promise<DeviceOwner[]> {
    return diskOwnersOf(this.settings.stateDir, this.cluster);
  }

  /** Finds the OSDs' disks again, because they can get new device names while this node runs. */
  #startMovedOsds(): void {
    const node = this.#parts?.cephNode;
    if (!node) return;
    startMovedOsds(node.deps).catch((error: unknown) =>
      this.log.warn({ error: messageOf(error) }, "could not scan for the disks of the OSDs"),
    );
  }

  /**
   * Sets the handle that this node takes if it creates a cluster. By default, the handle is derived from the node's
   * name.
   */
  storeHandle(handle: Handle): void {
    storeHandle(this.store, handle);
  }

  /**
   * Turns this node into a fresh node with a new key. Throws RESET_REFUSED if a cluster still needs this node, or if
   * the node has OSDs and `keepDisks` is not set.
   */
  async reset(options: { readonly keepDisks: boolean }): Promise<void> {
    await checkReset(this, options);
    await this.#life.reset();
    // The reply to the request is sent before the restart.
    setImmediate(() => this.#restart());
  }

  #announce(): void {
    const { discovery, lobby, membership, identity } = this.#require();
    discovery.announce({
      instance: `${this.settings.name} ${identity.peerId.slice(-6)}`,
      host: this.settings.name,
      port: lobby.port,
      txt: membership.announcement(),
    });
    this.#neighboursChanged();
    this.#residents
      .follow()
      .catch((error: unknown) =>
        this.log.warn({ error: messageOf(error) }, "could not apply a change of this node's membership"),
      );
  }

  #neighboursChanged(): void {
    const { membership, discoveredPeers } = this.#require();
    if (this.cluster) this.cluster.lobby.changed();
    else discoveredPeers.update(membership.neighbours());
  }
}

interface Parts extends NodeParts {
  cephNode: CephNode | null;
}
