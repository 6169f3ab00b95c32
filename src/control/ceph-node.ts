import { once } from "node:events";
import { readFile, rm } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import type { CephCommands, MonMap } from "../ceph/command/commands.ts";
import { isUnanswered } from "../ceph/command/words.ts";
import { renderCephConf } from "../ceph/config/ceph-conf.ts";
import { kernelKeyring, kernelUses } from "../ceph/config/kernel-keyring.ts";
import { addressVector, speakV2Only } from "../ceph/config/monitor-address.ts";
import { removeRemoteConfs } from "../ceph/config/remote-conf.ts";
import { removeAdminKeyring, writeAdminKeyring, writeCephConf } from "../ceph/config/write-conf.ts";
import { ensureCephFolders, unitName } from "../ceph/daemons/deps.ts";
import { removeAsideMons, removeMon, setMonAside, startMon, storeFsid } from "../ceph/daemons/mon.ts";
import { listLocalOsds, startOsd } from "../ceph/daemons/osd.ts";
import { lockOsds } from "../ceph/daemons/osd-clean.ts";
import { type OsdReport, reportOsds } from "../ceph/daemons/osd-control.ts";
import { connectPlacement, type Placement } from "../ceph/placement/placement-model.ts";
import { messageOf } from "../errors/microceph-error.ts";
import { readFileIfPresent } from "../files/atomic-file.ts";
import type { Handle, OsdId } from "../ids/ids.ts";
import type { Json } from "../ids/json.ts";
import type { DecisionNumber } from "../state/journal/types.ts";
import { hurryAfterBoot } from "./after-boot.ts";
import type { CephNodeDeps } from "./ceph-node-deps.ts";
import { type CephAccess, cephAccess, plainMonitors } from "./decisions.ts";
import { decisionNumber, isLater } from "./engine/numbers.ts";
import type { DecidedNetworks } from "./monitors/networks.ts";
import { restartMoved } from "./restart-moved.ts";
import { LocalDaemons } from "./services/local-daemons.ts";
import type { KindRegistry } from "./services/registry.ts";

const clientKey = "ceph/client-options";
export const accessKey = "ceph/access";
const monAddressKey = "ceph/mon-address";
/** Number of the last decision that gave this node's monitor its place. */
export const monDecisionKey = "ceph/mon-decision";
const boundKey = "ceph/bound";
/** The last change of networks that this node has followed. */
const networksKey = "ceph/networks";
/** How Ceph was reached, and the monitor's map, before monitors got other addresses: until that is sure to stay. */
export const formerKey = "ceph/former-monmap";

/** Know how to reach a cluster from the next start on. */
export function rememberAccess(memory: Pick<CephNodeDeps["memory"], "put">, access: Json): void {
  memory.put(accessKey, access);
}

/** The address and the renumbering with which this node's daemons were started. */
const boundTo = z.object({ address: z.string().nullable(), move: z.string().nullable() });
type Bound = z.infer<typeof boundTo>;

/**
 * This node's part of Ceph: its configuration, rendered from the live monitor map, and the daemons that its
 * disk says it has. Everything here works without mesh and etcd.
 */
export class CephNode {
  readonly handle: Handle;
  readonly deps: CephNodeDeps;
  readonly kinds: KindRegistry;
  readonly daemons: LocalDaemons;
  readonly placement: Placement;
  #access: CephAccess | null;
  #commands: CephCommands | null = null;
  readonly #stopped = new AbortController();
  /** Orders and monitor maps arrive at the same time; the last one asked for is what stays. */
  #configuring: Promise<void> = Promise.resolve();
  #monitorWork: Promise<unknown> = Promise.resolve();
  #starting: Promise<void> = Promise.resolve();
  #joining = false;

  constructor(handle: Handle, deps: CephNodeDeps) {
    this.handle = handle;
    this.deps = deps;
    this.kinds = deps.kinds;
    this.daemons = new LocalDaemons(deps.kinds.daemons, {
      ...deps,
      handle,
      commands: () => this.commands,
      publicAddress: () => (this.#access === null ? null : deps.addressIn(this.#access.publicNetwork)),
    });
    this.placement = connectPlacement(() => this.commands, { run: deps.run, directory: deps.paths.run });
    const kept = cephAccess.safeParse(deps.memory.get(accessKey));
    this.#access = kept.success ? kept.data : null;
  }

  get access(): CephAccess | null {
    return this.#access;
  }

  /** Commands as client.admin; null while this node knows no cluster. */
  get commands(): CephCommands | null {
    if (this.#access === null) return null;
    this.#commands ??= this.deps.commands();
    return this.#commands;
  }

  /** Remember how to reach the cluster; write ceph.conf and the admin keyring when they changed. */
  configure(access: CephAccess): Promise<void> {
    return this.#reconfigure(() => access);
  }

  /**
   * As `configure`; what is changed is what it is when its turn comes, so that no change before it is lost. Who changes
   * something has seen that there is an access.
   */
  #reconfigure(change: (current: CephAccess) => CephAccess): Promise<void> {
    const done = this.#configuring.then(() => this.#configure(change(this.#access as CephAccess)));
    this.#configuring = done.catch(() => undefined);
    return done;
  }

  async #configure(access: CephAccess): Promise<void> {
    await ensureCephFolders(
      this.deps.paths,
      this.kinds.services.map(({ type }) => type),
    );
    const extra = this.deps.extraConfig ? await readFile(this.deps.extraConfig, "utf8") : undefined;
    const text = renderCephConf({
      fsid: access.fsid,
      handle: this.handle,
      address: this.deps.addressIn(access.publicNetwork),
      monitors: access.monitors.map(({ name, addresses }) => ({
        name,
        address: addresses[0]?.address ?? "",
        vector: addressVector(addresses),
      })),
      publicNetwork: access.publicNetwork,
      ...(access.clusterNetwork === null ? {} : { clusterNetwork: access.clusterNetwork }),
      paths: this.deps.paths,
      v2Only: speakV2Only(access.monitors),
      joining: this.#joining,
      client: this.#clientOptions(),
      clientDaemons: this.kinds.services.flatMap(
        ({ type, cephx }) => cephx?.entity({ type, handle: this.handle }) ?? [],
      ),
      ...(extra === undefined ? {} : { extra }),
    });
    await writeCephConf(this.deps.paths, text);
    await writeAdminKeyring(this.deps.paths, access.adminKey);
    this.deps.memory.put(accessKey, access);
    this.#access = access;
  }

  /** Follow a newer monitor map. */
  async follow(map: MonMap): Promise<void> {
    if (this.#access === null) return;
    const monitors = plainMonitors(map.monitors);
    if (JSON.stringify(monitors) === JSON.stringify(this.#access.monitors)) return;
    await this.#reconfigure((access) => ({ ...access, monitors }));
  }

  /** Other networks were decided: ceph.conf says so, once for each decision. @returns whether anything was to be done */
  async followNetworks(networks: DecidedNetworks): Promise<boolean> {
    const { id, publicNetwork, clusterNetwork } = networks;
    if (this.#access === null) return false;
    const isSo =
      this.#access.publicNetwork === publicNetwork && this.#access.clusterNetwork === clusterNetwork;
    // An order that was given before the decision may have brought the former networks after it.
    if (this.deps.memory.get(networksKey) === id && isSo) return false;
    await this.#reconfigure((access) => ({ ...access, publicNetwork, clusterNetwork }));
    this.deps.memory.put(networksKey, id);
    return true;
  }

  #clientOptions(): Record<string, string> {
    return z.record(z.string(), z.string()).safeParse(this.deps.memory.get(clientKey)).data ?? {};
  }

  /** What clients on this host are told: kept, and written into ceph.conf when it changed. @returns whether it did */
  async followClientOptions(options: Readonly<Record<string, string>>): Promise<boolean> {
    if (JSON.stringify(options) === JSON.stringify(this.#clientOptions())) return false;
    this.deps.memory.put(clientKey, { ...options });
    await this.rewriteConf();
    return true;
  }

  /** Write ceph.conf with what this node is now; daemons read it at their next start. */
  async rewriteConf(): Promise<void> {
    if (this.#access !== null) await this.#reconfigure((access) => access);
  }

  /**
   * Start this node's monitor for the first time: ceph.conf says so until it has read it. After a crash in between it
   * says so until the order is obeyed again, or until ceph.conf is written for another reason.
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

  /** What a decision gave to the monitor is taken back; which decision it was stays on record. */
  moveMonitorBack(address: string): void {
    this.deps.memory.put(monAddressKey, address);
  }

  /** The address at which the monitor of this node is started; null while it has none. */
  monAddress(): string | null {
    const address = this.deps.memory.get(monAddressKey);
    return typeof address === "string" ? address : null;
  }

  /**
   * The monitors were given new addresses, or this node has another one: ceph.conf says so, and the daemons that
   * were started with what was true before are restarted, monitors aside (those move by decision). Done again
   * after a crash, until it is remembered. It waits for the OSDs, but no longer than `isLast` says that no other
   * addresses were decided: until they know those, they cannot come up. @returns whether anything was to be done
   */
  async followMove(
    move: { readonly id: string; readonly access: CephAccess } | null,
    isLast: () => boolean = () => true,
  ): Promise<boolean> {
    const { deps } = this;
    if (this.#access === null) return false;
    const network = move?.access.publicNetwork ?? this.#access.publicNetwork;
    const address = deps.addressIn(network);
    const before = boundTo.safeParse(deps.memory.get(boundKey)).data;
    const now: Bound = { address: address ?? before?.address ?? null, move: move?.id ?? null };
    if (before === undefined || (before.address === null && before.move === now.move)) {
      if (before?.address !== now.address) deps.memory.put(boundKey, now);
      return false;
    }
    const stays = now.address === before.address || deps.hasAddress(before.address ?? "");
    if (stays && now.move === before.move) {
      if (now.address !== before.address) this.#rebindServices();
      return false;
    }
    const isOther = move !== null && now.move !== before.move;
    await this.#reconfigure((access) => (isOther ? move.access : access));
    this.#commands?.reconnect();
    this.#rebindServices();
    const isStill = (): boolean => deps.addressIn(network) === address && isLast();
    const restarted = await restartMoved(deps, { isStill, signal: this.#stopped.signal });
    deps.memory.put(boundKey, now);
    deps.log.info({ ...now, restarted }, "moving Ceph's daemons to new addresses");
    return true;
  }

  /** A service may be in the middle of a deployment that takes minutes, so nothing waits for this. */
  #rebindServices(): void {
    this.daemons
      .rebindAll()
      .catch((error: unknown) =>
        this.deps.log.warn({ error: messageOf(error) }, "could not move a service to the new address yet"),
      );
  }

  /**
   * Clean up after the monitor that this node had: the monitor map no longer names it. With an order to make
   * one again it is one after the other. Its store is kept beside, where the monitors were made anew without it.
   * @returns whether there was anything to clean up
   */
  dropMonitor(by: DecisionNumber, keeps = false): Promise<boolean> {
    return this.inOrder(async () => {
      const { handle, deps } = this;
      // An order may be obeyed before this node's copy of the journal has it: what it made is not what was taken out.
      const made = decisionNumber.safeParse(deps.memory.get(monDecisionKey)).data;
      if (made !== undefined && isLater(made, by)) return false;
      const runs = (await deps.runner.list()).some(({ unit }) => unit === unitName("mon", handle));
      if (!runs && deps.memory.get(monAddressKey) === undefined) return false;
      await (keeps ? setMonAside(deps, handle) : removeMon(deps, handle));
      deps.memory.delete(monAddressKey);
      return true;
    });
  }

  /** One change of this node's monitor at a time. */
  inOrder<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#monitorWork.then(work);
    this.#monitorWork = done.catch(() => undefined);
    return done;
  }

  /**
   * Start, or adopt, every daemon that this node's disk has: each for itself, so none holds up another. `mayJoin` is
   * asked before a monitor starts that has others to meet, and may take its time.
   */
  startAll(mayJoin: () => Promise<boolean> = async () => true): Promise<void> {
    const started = this.#startAll(mayJoin);
    this.#starting = started.catch(() => undefined);
    return started;
  }

  async #startAll(mayJoin: () => Promise<boolean>): Promise<void> {
    if (this.#access === null) return;
    const { handle, deps } = this;
    // A node that was restored from a backup has been told of Ceph, and has no ceph.conf yet.
    if ((await readFileIfPresent(deps.paths.cephConf)) === undefined) await this.configure(this.#access);
    const before = await deps.runner.list().catch(() => []);
    void hurryAfterBoot(this, before, { ceph: () => this.commands, signal: this.#stopped.signal });
    const starts: Promise<void>[] = [];
    const start = (what: string, doing: Promise<void>): void => {
      starts.push(
        doing.catch((error) =>
          deps.log.error({ daemon: what, error: messageOf(error) }, "could not start a Ceph daemon"),
        ),
      );
    };
    start(unitName("mon", handle), this.#startMonitor(mayJoin));
    for (const { kind, daemon } of this.daemons.all())
      start(unitName(kind.type, handle), daemon.start(this.#stopped.signal));
    for (const { osd, stopped } of await listLocalOsds(deps)) {
      if (!stopped) start(unitName("osd", osd), this.#startOsd(osd));
    }
    await Promise.all(starts);
  }

  async #startMonitor(mayJoin: () => Promise<boolean>): Promise<void> {
    const { handle, deps } = this;
    const has = async (): Promise<boolean> =>
      this.monAddress() !== null && (await storeFsid(deps, handle)) !== undefined;
    if (!(await has())) return;
    const runs = (await deps.runner.status(unitName("mon", handle)))?.pid != null;
    const isAlone = (this.#access?.monitors.length ?? 0) <= 1;
    const { signal } = this.#stopped;
    const stopped = once(signal, "abort").then(() => false);
    if (!runs && !isAlone && !(await Promise.race([mayJoin(), stopped]))) return;
    await this.inOrder(async () => {
      if (signal.aborted) return;
      const address = this.monAddress();
      if (address !== null && (await has())) await startMon(deps, { handle, address });
    });
  }

  /** An encrypted OSD waits until the monitors answer, because they keep its key; all others start at once. */
  async #startOsd(osd: OsdId): Promise<void> {
    for (let pauseMs = 1000; ; pauseMs = Math.min(30_000, pauseMs * 2)) {
      try {
        return await startOsd(this.deps, osd);
      } catch (error) {
        if (!isUnanswered(error)) throw error;
        this.deps.log.warn({ osd, error: messageOf(error) }, "an encrypted OSD waits for its key");
        await delay(pauseMs, undefined, { signal: this.#stopped.signal, ref: false });
      }
    }
  }

  /**
   * This node has left its cluster: no daemon runs, and no key of the cluster stays on disk. The OSDs'
   * disks and directories are left as they are. Idempotent.
   */
  async retire(): Promise<void> {
    const { handle, deps } = this;
    await this.stop();
    // A daemon that was just started may be at it still: nothing starts after this.
    await this.#starting;
    for (const { unit } of await deps.runner.list()) await deps.runner.stop(unit, { removeAlso: true });
    await lockOsds(deps);
    for (const type of ["mon", ...this.kinds.daemons.map((kind) => kind.type)]) {
      await rm(deps.paths.dataDir(type, handle), { recursive: true, force: true });
    }
    await removeAsideMons(deps, handle);
    await rm(deps.paths.rebuild, { recursive: true, force: true });
    await removeAdminKeyring(deps.paths);
    for (const use of kernelUses) await rm(kernelKeyring(deps.paths, use, handle), { force: true });
    await removeRemoteConfs(deps.paths);
    for (const { daemon } of this.daemons.all()) daemon.forget();
    for (const key of [accessKey, monAddressKey, monDecisionKey, boundKey, clientKey, formerKey, networksKey])
      deps.memory.delete(key);
    this.#access = null;
  }

  osds(): Promise<OsdReport[]> {
    return reportOsds(this.deps);
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#commands?.stop();
    this.#commands = null;
  }
}
