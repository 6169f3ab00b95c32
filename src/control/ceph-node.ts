import { once } from "node:events";
import { readFile, rm } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { isUnanswered } from "#ceph/command/arguments.ts";
import type { CephCommands, MonMap } from "#ceph/command/commands.ts";
import { renderCephConf } from "#ceph/config/ceph-conf.ts";
import { kernelKeyring, kernelUses } from "#ceph/config/kernel-keyring.ts";
import { addressVector, speakV2Only } from "#ceph/config/monitor-address.ts";
import { removeRemoteConfs } from "#ceph/config/remote-conf.ts";
import {
  isConfDamaged,
  removeAdminKeyring,
  writeAdminKeyring,
  writeCephConf,
} from "#ceph/config/write-conf.ts";
import { copiedFiles } from "#ceph/daemons/copied-files.ts";
import { daemonPid, ensureCephDirectories, unitName } from "#ceph/daemons/deps.ts";
import {
  removeAsideMons,
  removeMon,
  setMonAside,
  startMon,
  stopLeavingMon,
  storeFsid,
} from "#ceph/daemons/mon/mon.ts";
import { listLocalOsds, startOsd } from "#ceph/daemons/osd/osd.ts";
import { lockOsds } from "#ceph/daemons/osd/osd-clean.ts";
import { type OsdReport, type ProcessReport, reportOsds } from "#ceph/daemons/osd/osd-control.ts";
import { SpareCopies } from "#ceph/daemons/spare-copies.ts";
import { inconsistentLister } from "#ceph/placement/locate-damage.ts";
import { connectPlacement, type Placement } from "#ceph/placement/placement-model.ts";
import { hostOf } from "#ceph/plan/moves.ts";
import { unitNames } from "#ceph/runner/unit-directory.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { Handle, OsdId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { type InOrder, oneAtATime } from "#process/one-at-a-time.ts";
import type { DecisionNumber } from "#state/journal/types.ts";
import { speedUpAfterBoot } from "./after-boot.ts";
import type { CephNodeDeps } from "./ceph-node-deps.ts";
import { ConfInputs, clientOptionsKey } from "./conf-inputs.ts";
import { type CephAccess, cephAccess, plainMonitors } from "./decisions.ts";
import { decisionNumber, isLater } from "./engine/numbers.ts";
import type { DecidedNetworks } from "./monitors/networks.ts";
import { standbyAddresses, standbyKey } from "./monitors/standby-monitors.ts";
import { restartMoved } from "./restart-moved.ts";
import { LocalDaemons } from "./services/local-daemons.ts";
import type { KindRegistry } from "./services/registry.ts";

export const accessKey = "ceph/access";
const monAddressKey = "ceph/mon-address";
/** The local store's key for the number of the last decision that assigned an address to this node's monitor. */
export const monDecisionKey = "ceph/mon-decision";
const boundKey = "ceph/bound";
/** The local store's key for a flag that is set while this node has daemons whose records were lost with the store. */
const lostRecordsKey = "ceph/records-lost";
/** The local store's key for the ID of the last change of Ceph's networks that this node has applied. */
const networksKey = "ceph/networks";
/**
 * The local store's key for the access data and the monitor map from before the monitors moved to new addresses. They
 * are needed to revert the move.
 */
export const formerKey = "ceph/former-monmap";

/** Stores how to reach a Ceph cluster. It takes effect at the next start of microcephd. */
export function rememberAccess(memory: Pick<CephNodeDeps["memory"], "put">, access: Json): void {
  memory.put(accessKey, access);
}

/**
 * The addresses with which this node's daemons were last started. `address` is this node's IP address. `move` is the ID
 * of the last decision that had moved the monitors to new addresses at that time. `cluster` is this node's address in
 * a separate cluster network.
 */
const boundTo = z.object({
  address: z.string().nullable(),
  move: z.string().nullable(),
  cluster: z.object({ network: z.string(), address: z.string() }).nullable().default(null),
});
type Bound = z.infer<typeof boundTo>;

/**
 * This node's part of Ceph: its configuration, which is rendered from the current monitor map, and the daemons that are
 * recorded on its disk. Everything here works without the mesh and without etcd.
 */
export class CephNode {
  readonly handle: Handle;
  readonly deps: CephNodeDeps;
  readonly kinds: KindRegistry;
  readonly daemons: LocalDaemons;
  readonly placement: Placement;
  readonly confInputs: ConfInputs;
  readonly #copies: SpareCopies;
  #access: CephAccess | null;
  #commands: CephCommands | null = null;
  readonly #stopped = new AbortController();
  /** Serialises changes, because tasks and monitor maps can arrive at the same time. The last change wins. */
  readonly #configureInOrder: InOrder = oneAtATime();
  /** Runs one change of this node's monitor at a time. */
  readonly inOrder: InOrder = oneAtATime();
  #starting: Promise<void> = Promise.resolve();
  #joining = false;
  #monitorPause: NodeJS.Timeout | undefined;

  constructor(handle: Handle, deps: CephNodeDeps) {
    this.handle = handle;
    this.deps = deps;
    this.kinds = deps.kinds;
    this.confInputs = new ConfInputs(deps.memory, () => this.rewriteConf());
    this.daemons = new LocalDaemons(deps.kinds.daemons, {
      ...deps,
      handle,
      commands: () => this.commands,
      publicAddress: () => (this.#access === null ? null : deps.addressIn(this.#access.publicNetwork)),
    });
    this.placement = connectPlacement(
      () => this.commands,
      { run: deps.run, directory: deps.paths.run },
      inconsistentLister(deps),
      deps.osdDisks,
    );
    const { paths, log } = deps;
    const list = (): string[] => copiedFiles(paths, handle);
    const cluster = (): string => this.#access?.fsid ?? "";
    this.#copies = new SpareCopies({ root: paths.state, directory: paths.copies, cluster, list, log });
    const stored = cephAccess.safeParse(deps.memory.get(accessKey));
    this.#access = stored.success ? stored.data : null;
  }

  get access(): CephAccess | null {
    return this.#access;
  }

  /** Runs Ceph commands as client.admin. Null until this node has access data for a Ceph cluster. */
  get commands(): CephCommands | null {
    if (this.#access === null) return null;
    this.#commands ??= this.deps.commands();
    return this.#commands;
  }

  /** Stores how to reach the cluster, and writes ceph.conf and the admin keyring if they have changed. */
  configure(access: CephAccess): Promise<void> {
    return this.#reconfigure(() => access);
  }

  /**
   * Like `configure`, but derives the new access data from the current data. `change` is called only after all earlier
   * changes have been applied, so that none of them is lost. If `change` reads `current`, the caller must have checked
   * that the node has access data.
   */
  #reconfigure(change: (current: CephAccess) => CephAccess): Promise<void> {
    return this.#configureInOrder(() => this.#configure(change(this.#access as CephAccess)));
  }

  async #configure(access: CephAccess): Promise<void> {
    // No daemon is created before the access data is stored, so a node that has daemons now has lost its store.
    if (this.#access === null && (await unitNames(this.deps.paths.supervisors)).length > 0)
      this.deps.memory.put(lostRecordsKey, true);
    await ensureCephDirectories(
      this.deps.paths,
      this.kinds.services.map(({ type }) => type),
    );
    await writeCephConf(this.deps.paths, await this.#renderConf(access));
    await writeAdminKeyring(this.deps.paths, access.adminKey);
    this.deps.memory.put(accessKey, access);
    this.#access = access;
  }

  async #renderConf(access: CephAccess): Promise<string> {
    const extra = this.deps.extraConfig ? await readFile(this.deps.extraConfig, "utf8") : undefined;
    return renderCephConf({
      fsid: access.fsid,
      handle: this.handle,
      address: this.deps.addressIn(access.publicNetwork),
      monitors: access.monitors.map(({ name, addresses }) => ({
        name,
        address: addresses[0]?.address ?? "",
        vector: addressVector(addresses),
      })),
      standby: standbyAddresses(this.deps.memory.get(standbyKey), access.monitors),
      publicNetwork: access.publicNetwork,
      ...(access.clusterNetwork === null ? {} : { clusterNetwork: access.clusterNetwork }),
      paths: this.deps.paths,
      v2Only: speakV2Only(access.monitors),
      joining: this.#joining,
      mayHaveLargePages: process.arch !== "x64",
      client: this.confInputs.clientOptions(),
      clientDaemons: this.kinds.services.flatMap(
        ({ type, cephx }) => cephx?.entity({ type, handle: this.handle }) ?? [],
      ),
      ...(extra === undefined ? {} : { extra }),
    });
  }

  /** Repairs the damaged files of Ceph's configuration and of this node's daemons, and updates their spare copies. */
  async repairFiles(): Promise<void> {
    if (this.#stopped.signal.aborted || this.#access === null) return;
    await this.#copies.update();
    await this.#repairConf();
  }

  async #repairConf(): Promise<void> {
    const access = this.#access;
    if (access === null) return;
    const isDamaged = await isConfDamaged(this.deps.paths, await this.#renderConf(access), access.adminKey);
    if (isDamaged && !this.#stopped.signal.aborted) await this.rewriteConf();
  }

  /** Applies the monitors of a newer monitor map. */
  async applyMonMap(map: MonMap): Promise<void> {
    if (this.#access === null) return;
    const monitors = plainMonitors(map.monitors);
    if (JSON.stringify(monitors) === JSON.stringify(this.#access.monitors)) return;
    await this.#reconfigure((access) => ({ ...access, monitors }));
  }

  /** Writes the networks of a decision to ceph.conf. @returns whether anything had to be done */
  async applyNetworks(networks: DecidedNetworks): Promise<boolean> {
    const { id, publicNetwork, clusterNetwork } = networks;
    if (this.#access === null) return false;
    const isApplied =
      this.#access.publicNetwork === publicNetwork && this.#access.clusterNetwork === clusterNetwork;
    // Comparing the stored decision ID is not enough, so the networks are compared too. Tasks carry Ceph's networks in
    // their access data. An older task that arrived late may therefore have overwritten the networks of this decision.
    if (this.deps.memory.get(networksKey) === id && isApplied) return false;
    await this.#reconfigure((access) => ({ ...access, publicNetwork, clusterNetwork }));
    this.deps.memory.put(networksKey, id);
    return true;
  }

  /** Stores the options for clients on this host, and writes them to ceph.conf. @returns whether they changed */
  applyClientOptions(options: Readonly<Record<string, string>>): Promise<boolean> {
    return this.confInputs.set(clientOptionsKey, { ...options }, this.confInputs.clientOptions());
  }

  /** Renders ceph.conf again from the node's current state. Daemons read it at their next start. */
  async rewriteConf(): Promise<void> {
    if (this.#access !== null) await this.#reconfigure((access) => access);
  }

  /**
   * Calls `start`, which starts this node's monitor for the first time. During the call, ceph.conf contains extra
   * options that only a joining monitor needs. If microcephd crashes during the call, the extra options remain until
   * ceph.conf is next written, for example when the task that creates the monitor runs again.
   */
  async duringFirstStart<T>(start: () => Promise<T>): Promise<T> {
    this.#joining = true;
    try {
      await this.rewriteConf();
      return await start();
    } finally {
      this.#joining = false;
      await this.rewriteConf();
    }
  }

  rememberMonAddress(address: string, by: DecisionNumber): void {
    this.deps.memory.put(monAddressKey, address);
    this.deps.memory.put(monDecisionKey, { ...by });
  }

  /**
   * Restores the address that the monitor had before a decision moved it. The stored number of that decision
   * (`monDecisionKey`) is not changed.
   */
  moveMonitorBack(address: string): void {
    this.deps.memory.put(monAddressKey, address);
  }

  /** The address on which this node's monitor is started; null if the node has no monitor. */
  monAddress(): string | null {
    const address = this.deps.memory.get(monAddressKey);
    return typeof address === "string" ? address : null;
  }

  /** The ID of the last move that `applyMove` has completed. Undefined until this node is configured for Ceph. */
  get appliedMove(): string | null | undefined {
    return boundTo.safeParse(this.deps.memory.get(boundKey)).data?.move;
  }

  /**
   * Reconfigures this node after the monitors or this node have changed their IP addresses. Rewrites ceph.conf,
   * restarts the daemons that were started with the old addresses, and waits for the OSDs. The monitor is not restarted
   * here, because a separate decision moves it.
   *
   * The new addresses are stored only at the end, so a call after a crash repeats the work.
   * @param isLast returns false once a later decision has changed the addresses again. The wait for the OSDs then ends,
   * because OSDs cannot come up at outdated addresses.
   * @returns whether anything had to be done
   */
  async applyMove(
    move: { readonly id: string; readonly access: CephAccess } | null,
    isLast: () => boolean = () => true,
  ): Promise<boolean> {
    const { deps } = this;
    if (this.#access === null) return false;
    const network = move?.access.publicNetwork ?? this.#access.publicNetwork;
    const address = deps.addressIn(network);
    const before = boundTo.safeParse(deps.memory.get(boundKey)).data;
    const { clusterNetwork } = move?.access ?? this.#access;
    const inCluster = clusterNetwork === null ? null : deps.addressIn(clusterNetwork);
    // After a change of the cluster network itself, a rolling restart moves the OSDs.
    const former = before?.cluster && before.cluster.network === clusterNetwork ? before.cluster : null;
    const cluster =
      clusterNetwork === null || inCluster === null || inCluster === address
        ? former
        : { network: clusterNetwork, address: inCluster };
    const binding: Bound = { address: address ?? before?.address ?? null, move: move?.id ?? null, cluster };
    if (before === undefined || (before.address === null && before.move === binding.move)) {
      if (before?.address !== binding.address) deps.memory.put(boundKey, binding);
      return false;
    }
    const keepsAddress = binding.address === before.address || deps.hasAddress(before.address ?? "");
    // An OSD at a vanished address stays up, and can get the healthy OSDs of other hosts marked down instead.
    const keepsCluster = former === null || cluster === former || deps.hasAddress(former.address);
    if (keepsAddress && keepsCluster && binding.move === before.move) {
      if (former === null && cluster !== before.cluster) deps.memory.put(boundKey, { ...before, cluster });
      if (binding.address !== before.address) this.#rebindServices();
      return false;
    }
    const isNewMove = move !== null && binding.move !== before.move;
    await this.#reconfigure((access) => (isNewMove ? move.access : access));
    this.#commands?.reconnect();
    this.#rebindServices();
    const isCurrent = (): boolean => deps.addressIn(network) === address && isLast();
    const restarted = await restartMoved(deps, { isCurrent, signal: this.#stopped.signal });
    deps.memory.put(boundKey, binding);
    deps.log.info({ ...binding, restarted }, "moving Ceph's daemons to new addresses");
    return true;
  }

  /**
   * Moves the services to this node's new address in the background. The result is not awaited, because a service may
   * be in the middle of a deployment that takes minutes.
   */
  #rebindServices(): void {
    this.daemons
      .rebindAll()
      .catch((error: unknown) =>
        this.deps.log.warn({ error: messageOf(error) }, "could not move a service to the new address yet"),
      );
  }

  /** Stops this node's monitor. Unless it is removed meanwhile, it starts again after `ms`, or together with microcephd. */
  async pauseMonitor(ms: number): Promise<void> {
    const resume = (): void =>
      void this.#startMonitor(async () => true).catch((error: unknown) =>
        this.deps.log.error({ error: messageOf(error) }, "could not start the monitor again"),
      );
    clearTimeout(this.#monitorPause);
    this.#monitorPause = setTimeout(resume, ms).unref();
    await stopLeavingMon(this.deps, this.handle);
  }

  /**
   * Removes this node's monitor after the decision `by` has taken it out of the monitor map. The removal never runs
   * concurrently with a task that creates a new monitor. With `keepStore`, the monitor's store is set aside instead of
   * deleted, because it may be one of the last copies of the monitors' data.
   * @returns whether there was anything to remove
   */
  dropMonitor(by: DecisionNumber, keepStore = false): Promise<boolean> {
    return this.inOrder(async () => {
      const { handle, deps } = this;
      // Keep a monitor that a later decision has created. That decision's task can arrive before the decision appears
      // in this node's copy of the journal.
      const createdBy = decisionNumber.safeParse(deps.memory.get(monDecisionKey)).data;
      if (createdBy !== undefined && isLater(createdBy, by)) return false;
      clearTimeout(this.#monitorPause);
      const isRunning = (await deps.runner.list()).some(({ unit }) => unit === unitName("mon", handle));
      if (!isRunning && deps.memory.get(monAddressKey) === undefined) return false;
      await (keepStore ? setMonAside(deps, handle) : removeMon(deps, handle));
      deps.memory.delete(monAddressKey);
      return true;
    });
  }

  /**
   * Starts or adopts every daemon that is recorded on this node's disk. The daemons start in parallel, so that no
   * daemon delays another. If the cluster has other monitors, this node's monitor first waits for `mayJoin`, which may
   * take a while. If this node has the cluster's only monitor and no daemon was running, the other daemons wait for
   * `checkSoleMonitor`.
   */
  startAll(
    mayJoin: () => Promise<boolean> = async () => true,
    checkSoleMonitor: () => Promise<void> = async () => undefined,
  ): Promise<void> {
    const started = this.#startAll(mayJoin, checkSoleMonitor);
    this.#starting = Promise.allSettled([this.#starting, started]).then(() => undefined);
    return started;
  }

  /** Whether the records of this node's daemons were lost. No daemon starts until `startRestored` is called. */
  get hasLostRecords(): boolean {
    return this.#access !== null && this.deps.memory.get(lostRecordsKey) === true;
  }

  /**
   * Starts this node's daemons, once the caller has restored their records and deleted the removed daemons. The monitor
   * starts with its existing store, at its address in the monitor map.
   */
  async startRestored(mayHaveMonitor: boolean): Promise<void> {
    const { handle, deps } = this;
    await this.inOrder(async () => {
      const [endpoint] = this.#access?.monitors.find(({ name }) => name === handle)?.addresses ?? [];
      if (!mayHaveMonitor || endpoint === undefined || this.monAddress() !== null) return;
      if ((await storeFsid(deps, handle)) === this.#access?.fsid)
        deps.memory.put(monAddressKey, hostOf(endpoint.address));
    });
    if (this.#stopped.signal.aborted) return;
    deps.memory.delete(lostRecordsKey);
    await this.startAll();
  }

  async #startAll(mayJoin: () => Promise<boolean>, checkSoleMonitor: () => Promise<void>): Promise<void> {
    if (this.#access === null || this.hasLostRecords) return;
    const { handle, deps } = this;
    await this.#copies.restore();
    // A node that was restored from a backup has the access data, but no ceph.conf yet.
    await this.#repairConf().catch((error: unknown) =>
      deps.log.error({ error: messageOf(error) }, "could not write Ceph's configuration again"),
    );
    const before = await deps.runner.list().catch(() => []);
    void speedUpAfterBoot(this, before, { ceph: () => this.commands, signal: this.#stopped.signal });
    const starts: Promise<void>[] = [];
    const start = (what: string, starting: Promise<void>): void => {
      starts.push(
        starting.catch((error) =>
          deps.log.error({ daemon: what, error: messageOf(error) }, "could not start a Ceph daemon"),
        ),
      );
    };
    start(unitName("mon", handle), this.#startMonitor(mayJoin));
    const isSole = this.#access.monitors.map(({ name }) => name).join() === handle;
    if (isSole && before.every(({ pid }) => pid === null)) await checkSoleMonitor();
    for (const { kind, daemon } of this.daemons.all())
      start(unitName(kind.type, handle), daemon.start(this.#stopped.signal));
    for (const { osd, stopped } of await listLocalOsds(deps)) {
      if (!stopped) start(unitName("osd", osd), this.#startOsd(osd));
    }
    await Promise.all(starts);
  }

  async #startMonitor(mayJoin: () => Promise<boolean>): Promise<void> {
    const { handle, deps } = this;
    const hasMonitor = async (): Promise<boolean> =>
      this.monAddress() !== null && (await storeFsid(deps, handle)) !== undefined;
    if (!(await hasMonitor())) return;
    const isRunning = (await daemonPid(deps, "mon", handle)) !== null;
    const isAlone = (this.#access?.monitors.length ?? 0) <= 1;
    const { signal } = this.#stopped;
    const stopped = once(signal, "abort").then(() => false);
    if (!isRunning && !isAlone && !(await Promise.race([mayJoin(), stopped]))) return;
    await this.inOrder(async () => {
      if (signal.aborted) return;
      const address = this.monAddress();
      if (address !== null && (await hasMonitor())) await startMon(deps, { handle, address });
    });
  }

  /** An encrypted OSD waits for the monitors, because they store its key. Other OSDs start at once. */
  async #startOsd(osd: OsdId): Promise<void> {
    for (let pauseMs = 1000; ; pauseMs = Math.min(30_000, pauseMs * 2)) {
      try {
        return await startOsd(this.deps, osd);
      } catch (error) {
        if (!isUnanswered(error)) throw error;
        this.deps.log.warn(
          { osd, error: messageOf(error) },
          "an encrypted OSD cannot start until its key is available from the monitors",
        );
        await delay(pauseMs, undefined, { signal: this.#stopped.signal, ref: false });
      }
    }
  }

  /**
   * Stops every daemon and deletes the cluster's keys from the disk, because this node has left its cluster. The OSDs'
   * disks and directories are kept. Idempotent.
   */
  async retire(): Promise<void> {
    const { handle, deps } = this;
    await this.stop();
    // `startAll` may still be starting daemons. Once it has ended, nothing starts any more.
    await this.#starting;
    for (const { unit } of await deps.runner.list()) await deps.runner.stop(unit, { removeAlso: true });
    await lockOsds(deps);
    for (const type of ["mon", ...this.kinds.daemons.map((kind) => kind.type)]) {
      await rm(deps.paths.dataDir(type, handle), { recursive: true, force: true });
    }
    await removeAsideMons(deps, handle);
    await rm(deps.paths.rebuild, { recursive: true, force: true });
    await this.#copies.remove();
    await removeAdminKeyring(deps.paths);
    for (const use of kernelUses) await rm(kernelKeyring(deps.paths, use, handle), { force: true });
    await removeRemoteConfs(deps.paths);
    for (const { daemon } of this.daemons.all()) await daemon.forget();
    for (const key of [
      accessKey,
      monAddressKey,
      monDecisionKey,
      boundKey,
      clientOptionsKey,
      formerKey,
      networksKey,
      lostRecordsKey,
    ])
      deps.memory.delete(key);
    this.#access = null;
  }

  osds(processes?: ReadonlyMap<string, ProcessReport>): Promise<OsdReport[]> {
    return reportOsds(this.deps, processes);
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#commands?.stop();
    this.#commands = null;
  }
}
