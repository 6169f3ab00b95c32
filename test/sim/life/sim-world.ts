// A cluster in one process, with virtual time. Requests go to the product's own handlers and jobs.
import { randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { pino } from "pino";
import { keyPath } from "../../../src/ceph/daemons/osd-encryption.ts";
import { PlacementModel } from "../../../src/ceph/placement/placement-model.ts";
import { readSnapshot } from "../../../src/ceph/placement/read-snapshot.ts";
import { kinds } from "../../../src/control/decisions.ts";
import { firstSettings } from "../../../src/control/monitors/first-settings.ts";
import { isMicrocephError } from "../../../src/errors/microceph-error.ts";
import { gatewayPools } from "../../../src/features/access/s3/gateway-pools.ts";
import { SystemDiskWatch } from "../../../src/features/cluster/services/system-disk/watch.ts";
import { features } from "../../../src/features/features.ts";
import { lostSettingConditions } from "../../../src/features/lifecycle/members/host-settings.ts";
import { giveBack } from "../../../src/features/protection/state-backup/give-back.ts";
import type { RouteName } from "../../../src/features/routes.ts";
import { CapacityWatch } from "../../../src/features/storage/capacity/capacity-watch.ts";
import { feature as disks } from "../../../src/features/storage/disks/feature.ts";
import { Scheduler } from "../../../src/features/storage/snapshots/scheduler.ts";
import type { PeerId } from "../../../src/ids/ids.ts";
import { CephView } from "../../../src/node/ceph-view.ts";
import type { JobKind } from "../../../src/node/define-job.ts";
import { kindsOf } from "../../../src/node/feature.ts";
import { recoveredKind } from "../../../src/node/member/cluster-facts.ts";
import { handleElectorate } from "../../../src/node/member/electorate.ts";
import { Losses } from "../../../src/node/member/losses.ts";
import { isMaintained } from "../../../src/node/member/maintained.ts";
import type { MemberContext } from "../../../src/node/member/member-context.ts";
import type { NodeContext, RemovedStorage } from "../../../src/node/node-context.ts";
import { runProgram } from "../../../src/process/run-program.ts";
import { initialFormat } from "../../../src/version/formats.ts";
import { type Member, type NewDisk, Refusal, type Report, Violation, type World } from "../../life/world.ts";
import { SimBuckets } from "./buckets.ts";
import { healthChecks, simulatedFsid } from "./ceph-answers.ts";
import { clientOf, createPool, runCommand } from "./ceph-commands.ts";
import { CephState } from "./ceph-state.ts";
import { runCrushtool } from "./crush-runs.ts";
import { SimImages } from "./images.ts";
import { Leader } from "./leader.ts";
import { diskPath, Machine, pathOf } from "./machine.ts";
import { simulatedData } from "./programs.ts";
import { SimDocument, SimJournal } from "./records.ts";

const { signal } = new AbortController();
const log = pino({ enabled: false });
const model = new PlacementModel({ run: runCrushtool, directory: tmpdir() });
const serviceKinds = kindsOf(features);
const address = "192.0.2.1";
const publicNetwork = "192.0.2.0/24";
const memory = {
  totalBytes: 2 ** 36,
  budgetBytes: 2 ** 35,
  minimumBytes: 0,
  recommendedBytes: 0,
  plannedBytes: 0,
};
/** The features whose conditions concern hosts, disks, racks and snapshots. */
const reportingRoutes = ["pools", "capacity", "zones", "disks", "snapshots"];
/** The routes whose guards need no more than the simulated node has. */
const guardedRoutes = ["removePool", "removeFileSystem"];
/** The virtual time of a round in which something happened, and of one in which the cluster was at rest. */
const [busyMs, restingMs] = [6_000, 35_000];
const [restingRounds, stalledRounds, mostRounds] = [3, 12, 300];
const markOutMs = 600_000;

export class SimWorld implements World {
  readonly isSimulated = true;
  onStall = async (): Promise<void> => undefined;
  #now = Date.parse("2030-01-01T00:00:00Z");
  #disks = 0;
  #quietRounds = 0;
  #leader: Leader | null = null;
  #resigned: PeerId | null = null;
  readonly #machines = new Map<string, Machine>();
  readonly #nodes = new Map<PeerId, NodeContext>();
  readonly #document = new SimDocument();
  readonly #journal = new SimJournal(() => this.#now);
  readonly #ceph = new CephState((handle) => this.#running.some(({ member }) => member?.handle === handle));
  readonly #client = clientOf(this.#ceph);
  readonly #paths = { data: "/", cephConf: `/simulated/${randomUUID()}`, adminKeyring: "" };
  readonly #images = new SimImages(this.#ceph);
  readonly #s3 = new SimBuckets();
  readonly #schedulers = new Map<PeerId, Scheduler>();
  readonly #losses = new Losses({ now: () => this.#now, setting: () => undefined });
  readonly #view = new CephView({
    ...{ ceph: () => this.#client, now: () => this.#now, steadyNow: () => this.#now, log },
    ...{ isLost: () => false, onChange: () => undefined, onPoll: () => undefined },
  });

  readonly simulator = {
    passMinutes: async (minutes: number): Promise<void> => {
      this.#now += minutes * 60_000;
    },
    setDiskBroken: (osd: number, isBroken: boolean): void => {
      for (const store of this.#stores) if (store.osd === osd && store.isKnown) store.isBroken = isBroken;
    },
    fill: (name: string): void => {
      for (const pool of this.#ceph.pools) if (pool.name === name) pool.storedBytes = 100 * 2 ** 30;
    },
    restoreOn: async (host: string): Promise<void> => {
      await this.join(host);
      const { id } = this.memberOf(host);
      this.#journal.record(recoveredKind, { peer: id, generation: 2, lost: [...this.#journal.voters] });
      this.#journal.voters.clear();
      this.#journal.voters.add(id as PeerId);
      this.#ceph.placed.mon.clear();
    },
    rebuildMonitors: async (): Promise<void> => {
      const { id, handle } = this.#running[0]?.member ?? { id: "", handle: "" };
      const { config, placed } = this.#ceph;
      placed.mon.add(handle);
      const settings = runCommand(this.#ceph, ["config", "dump"]);
      config.clear();
      const monitors = [{ name: handle, peer: id, addresses: [{ type: "v2", address: `${address}:3300` }] }];
      this.#journal.record(kinds.rebuild, { publicNetwork, clusterNetwork: null, monitors });
      await firstSettings(this.#client, signal);
      const records = (settings as object[]).map((setting) => ({ ...setting, mask: "" }));
      await giveBack(this.#client, { auth: [], keyStore: {}, settings: records as never }, [], signal);
      await this.settle();
    },
    withoutFileSystem: async (name: string, act: () => Promise<void>): Promise<void> => {
      const { fileSystems } = this.#ceph;
      const all = [...fileSystems];
      fileSystems.delete(name);
      await act();
      fileSystems.clear();
      for (const entry of all) fileSystems.set(...entry);
    },
    storeObject: (name: string, bucket: { user: string; isLocked: boolean }): void => {
      this.#s3.users.add(bucket.user);
      this.#s3.buckets.set(name, bucket);
    },
    hasObject: (bucket: string): boolean => this.#s3.buckets.has(bucket),
    withGatewayPools: async (act: (pools: readonly string[]) => Promise<void>): Promise<void> => {
      const names = gatewayPools.map(({ name }) => name);
      const present = () => this.#ceph.pools.filter(({ name }) => names.includes(name));
      for (const name of names) createPool(this.#ceph, [name, "1"]);
      for (const pool of present()) pool.applications.rgw = {};
      await act(names);
      if (present().length < names.length) this.#s3.buckets.clear();
      for (const name of names) this.#ceph.removePool(name);
    },
  };

  constructor() {
    simulatedData.set(this.#paths.cephConf, { images: this.#images, s3: this.#s3 });
  }

  async stop(): Promise<void> {
    simulatedData.delete(this.#paths.cephConf);
    await this.#view.stop();
  }

  get #running(): Machine[] {
    const members = this.#journal.members();
    return [...this.#machines.values()].filter(
      ({ isOn, member }) => isOn && member !== null && members.has(member.id),
    );
  }

  get #stores() {
    return [...this.#machines.values()].flatMap(({ stores }) => stores);
  }

  #machine(host: string): Machine {
    const machine = this.#machines.get(host) ?? new Machine(host, () => this.#runOsds());
    this.#machines.set(host, machine);
    return machine;
  }

  async join(host: string): Promise<void> {
    const machine = Object.assign(this.#machine(host), { isOn: true, member: this.#journal.admit(host) });
    const { id, handle } = machine.member;
    this.#nodes.set(id, this.#nodeOf(machine, id, handle));
    if (this.#nodes.size === 1) {
      this.#journal.record(kinds.bootstrap, {
        fsid: simulatedFsid,
        handle,
        address,
        publicNetwork,
        clusterNetwork: null,
      });
      this.#journal.voters.add(id);
      this.#ceph.placed.mon.add(handle);
      this.#ceph.config.set("global public_network", publicNetwork);
      await firstSettings(this.#client, signal);
    }
    await this.#refresh();
  }

  memberOf(host: string): Member {
    const { member } = this.#machine(host);
    if (member === null) throw new Error(`${host} is not a member`);
    return member;
  }

  async installDisk(host: string, { units }: NewDisk): Promise<string> {
    this.#disks += 1;
    return diskPath(host, this.#disks, units);
  }

  async setPower(host: string, isOn: boolean): Promise<void> {
    this.#machine(host).isOn = isOn;
    await this.#refresh();
  }

  async eraseSystem(host: string): Promise<void> {
    const machine = Object.assign(this.#machine(host), { member: null });
    for (const store of machine.stores) Object.assign(store, { isKnown: false, isStarted: false });
  }

  async ceph<Reply>(...words: string[]): Promise<Reply> {
    return runCommand(this.#ceph, words) as Reply;
  }

  async rbd(...words: string[]): Promise<string> {
    return JSON.stringify(this.#images.run(words)) ?? "";
  }

  async checksum(spec: string): Promise<string | null> {
    return this.#images.checksum(spec);
  }

  async waitForPolicies(isDone: () => Promise<boolean>): Promise<boolean> {
    for (let minute = 0; minute < 2; minute += 1) {
      if (await isDone()) return true;
      this.#now += 60_000;
      await this.#refresh();
      await this.#runPolicies();
    }
    return isDone();
  }

  async #runPolicies(): Promise<void> {
    const leader = this.#electLeader()?.member.self;
    if (leader !== undefined) await this.#schedulers.get(leader)?.run(signal);
  }

  async request<Reply>(host: string, route: RouteName, input: object = {}): Promise<Reply> {
    const daemon = this.#node(host);
    const feature = features.find(({ endpoints }) => route in endpoints);
    const { params, query, body } = feature?.endpoints[route] ?? {};
    const inParams = (name: string): boolean =>
      params !== undefined && name in (params as never as { shape: object }).shape;
    const fields = (isParams: boolean) =>
      Object.fromEntries(Object.entries(input).filter(([name]) => inParams(name) === isParams));
    const parsed = Object.assign({}, params?.parse(fields(true)), (body ?? query)?.parse(fields(false)));
    let job: Promise<unknown> | undefined;
    const start = (kind: JobKind<never>, request: never): object => {
      const tools = { id: "job", signal, memory: null, remember: () => undefined, report: () => undefined };
      job = kind.run(daemon, JSON.parse(JSON.stringify(request)), tools);
      return {};
    };
    const call = { daemon, cluster: daemon.cluster, ceph: this.#client, signal, start, join: start };
    const handlers = feature?.handlers as Record<string, (input: object, call: object) => unknown>;
    this.#quietRounds = 0;
    try {
      if (route === "capacity") await this.#readCapacity(daemon);
      for (const { guards = {} } of guardedRoutes.includes(route) ? features : [])
        await (guards as typeof handlers)[route]?.(parsed, call);
      const reply = await handlers[route]?.(parsed, call);
      return ((await job) ?? reply) as Reply;
    } catch (error) {
      throw isMicrocephError(error) ? new Refusal(error.code, error.message, error.hint) : error;
    }
  }

  async reported(host: string): Promise<Report[]> {
    const daemon = this.#node(host);
    await this.#readCapacity(daemon);
    const conditions = features
      .filter(({ endpoints }) => reportingRoutes.some((route) => route in endpoints))
      .flatMap((feature) => feature.conditions?.(daemon, { lease: {} } as never) ?? []);
    // The remedies of these conditions are in the capacity findings, where `status` also takes them from.
    const findings = daemon.resident(CapacityWatch).member?.assessment().findings ?? [];
    const cluster = daemon.cluster as MemberContext;
    // `memberConditions` warns of every offline member, but only a member with disks can explain missing replicas.
    const offline = [...this.#machines.values()].filter(
      ({ member, known }) =>
        member !== null &&
        known.length > 0 &&
        this.#journal.members().has(member.id) &&
        cluster.isGone(member.id),
    );
    return [
      ...lostSettingConditions(cluster),
      ...offline.map(() => ({ code: "MEMBER_FAILED", severity: "warning", text: "" })),
      ...healthChecks(this.#ceph).map((code) => ({ code, severity: "warning", text: "" })),
      ...conditions,
      ...findings,
    ];
  }

  async settle(): Promise<void> {
    this.#quietRounds = 0;
    for (let round = 0; this.#quietRounds < restingRounds; round += 1) {
      if (round === mostRounds) throw new Violation("the leader never comes to rest", this.#lastDecisions());
      await this.#round();
    }
    await this.#runPolicies();
  }

  #node(host: string): NodeContext {
    return this.#nodes.get(this.memberOf(host).id as PeerId) as NodeContext;
  }

  #lastDecisions(): string {
    const decisions = this.#journal
      .entries()
      .slice(-6)
      .map(({ kind, state, reason }) => `${kind} ${state}: ${reason}`);
    return [...decisions, ...[...(this.#leader?.reasons.values() ?? [])].flat()].join("\n    ");
  }

  /** The handler waits only briefly for a reading, which is not enough on a busy machine. */
  async #readCapacity(daemon: NodeContext): Promise<void> {
    await this.#refresh();
    this.#now += busyMs;
    const watch = daemon.resident(CapacityWatch).member;
    for (let attempt = 0; attempt < 20 && this.#ceph.hasQuorum; attempt += 1) {
      if ((await watch?.renewed())?.report.asOf === new Date(this.#now).toISOString()) return;
    }
    await watch?.read(true, signal);
  }

  /** What a job does while it waits. */
  async #wait(): Promise<void> {
    await this.#round();
    if (this.#quietRounds === stalledRounds) await this.onStall();
    if (this.#quietRounds > 3 * stalledRounds) throw new Violation("a job never ends", this.#lastDecisions());
  }

  async #round(): Promise<void> {
    const stamp = (): string =>
      [this.#ceph.epoch, this.#journal.entries().length, this.#document.changes].join();
    const before = stamp();
    this.#now += this.#quietRounds === 0 ? busyMs : restingMs;
    await this.#refresh();
    await this.#electLeader()?.plan();
    for (const { name } of this.#ceph.hasQuorum ? this.#running : []) {
      for (const task of disks.reconcilers?.(this.#node(name).cluster as MemberContext) ?? [])
        await task.run(signal);
    }
    await this.#refresh();
    this.#quietRounds = stamp() === before ? this.#quietRounds + 1 : 0;
    if (this.#journal.entries().length > 5_000)
      throw new Violation("the leader never comes to rest", this.#lastDecisions());
  }

  #electLeader(): Leader | null {
    const { voters } = this.#journal;
    const online = this.#running.filter(({ member }) => member !== null && voters.has(member.id));
    const candidates = online.filter(({ member }) => member?.id !== this.#resigned || online.length === 1);
    const [first] = candidates;
    this.#resigned = null;
    if (first === undefined || online.length * 2 <= voters.size) this.#leader = null;
    else if (!candidates.some(({ member }) => member?.id === this.#leader?.member.self)) {
      this.#leader = new Leader(this.#node(first.name).cluster as MemberContext, {
        ...{ journal: this.#journal, ceph: this.#ceph },
        stopOsd: (uuid) => {
          for (const store of this.#stores) store.isStarted &&= store.plan.uuid !== uuid;
        },
        resign: () => {
          this.#resigned = this.#leader?.member.self ?? null;
        },
      });
    }
    return this.#leader;
  }

  /** OSDs that run are marked up, the others down, and after ten minutes out. */
  #runOsds(): void {
    const ceph = this.#ceph;
    for (const [id, osd] of ceph.osds) {
      const runs = ({ plan, isStarted, isBroken }: Machine["stores"][number]): boolean =>
        plan.uuid === osd.uuid && isStarted && !isBroken;
      const machine = this.#running.find(({ stores }) => stores.some(runs));
      const plan = machine?.stores.find(runs)?.plan;
      if (plan !== undefined && machine?.member && !osd.isUp && ceph.hasQuorum) {
        const devices = {
          bytes: plan.source.bytes,
          isEncrypted: plan.encrypt === true,
          hasDb: plan.db != null,
        };
        if (devices.isEncrypted) ceph.keyStore.set(keyPath(plan.uuid), "key");
        ceph.boot(id, machine.member.handle, devices);
      } else if (plan === undefined && osd.isUp) {
        Object.assign(osd, { isUp: false, downSince: this.#now });
        ceph.epoch += 1;
      } else if (plan === undefined && osd.isIn && this.#now - osd.downSince > markOutMs) {
        osd.isIn = ceph.noout.has(ceph.parentOf(id)?.id ?? 0);
        if (!osd.isIn) ceph.epoch += 1;
      }
    }
  }

  /** What Ceph's daemons and the members do by themselves. */
  async #refresh(): Promise<void> {
    const ceph = this.#ceph;
    this.#runOsds();
    const size = Number(ceph.config.get("global osd_pool_default_size") ?? 3);
    if (
      ceph.osds.size >= size &&
      ceph.running("mgr").length > 0 &&
      !ceph.pools.some(({ name }) => name === ".mgr")
    ) {
      createPool(ceph, [".mgr", "1"]);
      for (const pool of ceph.pools) if (pool.name === ".mgr") pool.applications.mgr = {};
    }
    for (const { name, member, known } of this.#running) {
      const types = (["mon", "mgr", "mds"] as const).filter((type) =>
        ceph.placed[type].has(member?.handle ?? ""),
      );
      this.#document.publish(member?.id ?? "", {
        ...{ name, addresses: [address], updatedAt: "", services: types },
        osds: known.map(({ osd, plan }) => ({
          ...{ osd, uuid: plan.uuid, path: pathOf(plan) },
          ...(plan.encrypt && { encrypted: true }),
          devices: plan.db ? [{ role: "db", name: plan.db.path, bytes: 2 ** 40 }] : [],
        })),
      } as never);
    }
    this.#losses.noteMembers(this.#journal.members().keys(), (peer) => this.#presenceOf(peer));
    this.#losses.noteMonitors(ceph.placed.mon, ceph.running("mon"));
    await this.#view.renewed(60_000);
  }

  #presenceOf(peer: PeerId): "alive" | "failed" {
    return this.#running.some(({ member }) => member?.id === peer) ? "alive" : "failed";
  }

  /** The parts of a node and of its member that the simulated features use. */
  #nodeOf(machine: Machine, self: PeerId, handle: string): NodeContext {
    const [journal, document, ceph] = [this.#journal, this.#document, this.#ceph];
    const events = { next: () => this.#wait() };
    const now = (): number => this.#now;
    const nothing = (): void => undefined;
    const placement = {
      predict: model.predict.bind(model),
      read: (call: object) => readSnapshot(this.#client, call),
    };
    const cephNode = {
      ...{ commands: this.#client, placement, kinds: serviceKinds },
      deps: { ...machine.deps, paths: this.#paths, run: runProgram },
      get access() {
        return { monitors: [...ceph.placed.mon].map((name) => ({ name, addresses: [] })) };
      },
    };
    const stored = new Map<string, unknown>();
    const store = Object.assign(stored, { put: stored.set, requiredFormat: () => initialFormat });
    const stateOf = (peer: PeerId) => this.#presenceOf(peer);
    const cluster = {
      ...{ self, handle, journal, document, cephView: this.#view, losses: this.#losses, wake: nothing },
      deps: { cephNode, log, now, steadyNow: now, events, interfaces: () => [], onDisks: nothing, store },
      presence: {
        stateOf,
        view: () => new Map([...journal.members().keys()].map((peer) => [peer, { state: stateOf(peer) }])),
      },
      quorum: {
        report: () => ({ ok: this.#electLeader() !== null, holder: this.#leader?.member.self ?? null }),
      },
      voter: { decide: async ({ kind, body }: { kind: string; body: object }) => journal.record(kind, body) },
      mesh: {
        request: (_to: PeerId, _method: string, body: never) =>
          handleElectorate(cluster as never, self, body),
      },
      reconcilers: { publishFacts: nothing, settleFacts: () => this.#refresh() },
      get cephChanges() {
        return ceph.epoch;
      },
      voters: () => [...journal.voters],
      slowDisks: { of: () => null },
      fullDisks: new Set(),
      publicNetwork: () => publicNetwork,
      publicAddress: () => address,
      addressesOf: () => [address],
      isGone: (peer: PeerId) =>
        stateOf(peer) === "failed" && !isMaintained({ document }, journal.members().get(peer)?.handle ?? ""),
      isMember: (peer: PeerId) => journal.members().has(peer),
      whenCephAnswers: async () => simulatedFsid,
    };
    const daemon = {
      ...{
        cluster,
        events,
        now,
        settled: nothing,
        settings: { name: machine.name },
        jobs: { list: () => [] },
      },
      ...{ disks: { refresh: nothing }, membership: { lifecycle: { state: "member" } } },
      notifyStorageRemoved: (storage: RemovedStorage) => {
        for (const feature of features) feature.onStorageRemoved?.(cluster as never, storage);
      },
      diskTurns: { run: (_keys: unknown, act: () => unknown) => act() },
      resident: (kind: unknown) => {
        if (kind === SystemDiskWatch) return { faults: { voters: new Map() } };
        return kind === CapacityWatch ? watch : { reconcile: async () => ({ ...memory, daemons: [] }) };
      },
    } as unknown as NodeContext;
    this.#schedulers.set(self, new Scheduler(cluster as never));
    const watch: CapacityWatch = new CapacityWatch(daemon);
    return daemon;
  }
}
