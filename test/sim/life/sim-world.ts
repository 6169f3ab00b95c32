import { kinds } from "#control/decisions.ts";
import { firstSettings } from "#control/monitors/first-settings.ts";
import { foundKind } from "#control/monitors/origin.ts";
import { gatewayPools } from "#features/access/s3/gateway-pools.ts";
import { features } from "#features/features.ts";
import { lostSettingConditions } from "#features/lifecycle/members/host-settings.ts";
import { giveBack } from "#features/protection/state-backup/give-back.ts";
import type { RouteName } from "#features/routes.ts";
import { CapacityWatch } from "#features/storage/capacity/capacity-watch.ts";
import type { PeerId } from "#ids/ids.ts";
import { recoveredKind } from "#node/member/cluster-facts.ts";
import type { Consents, Timeline } from "#test/life/world.ts";
import { type Member, type NewDisk, type Report, Violation, type World } from "#test/life/world.ts";
import { SimBuckets } from "./buckets.ts";
import { healthChecks, simulatedFsid } from "./ceph-answers.ts";
import { createPool, runCommand } from "./ceph-commands.ts";
import { SimImages } from "./images.ts";
import { simulatedData } from "./programs.ts";
import { SimStore } from "./records.ts";
import { busyMs, SimCluster } from "./sim-cluster.ts";
import { addresses, publicNetwork } from "./sim-node.ts";
import { SimTimeline } from "./timeline.ts";

const { signal } = new AbortController();
const [address] = addresses;
/** The features whose conditions concern hosts, disks, racks and snapshots. */
const reportingRoutes = ["pools", "capacity", "zones", "disks", "snapshots"];
const [restingRounds, stalledRounds, mostRounds] = [3, 12, 300];

export class SimWorld implements World {
  readonly isSimulated = true;
  onStall = async (): Promise<void> => undefined;
  readonly #cluster = new SimCluster();
  readonly #ceph = this.#cluster.ceph;
  readonly #journal = this.#cluster.journal;
  readonly #client = this.#cluster.commands;
  readonly #images = new SimImages(this.#ceph);
  readonly #s3 = new SimBuckets();

  readonly simulator = {
    slowDown: (backfillMinutes: number, consents: Consents): Timeline =>
      new SimTimeline(this.#cluster, backfillMinutes, consents),
    passMinutes: async (minutes: number): Promise<void> => {
      this.#cluster.clock.now += minutes * 60_000;
    },
    setDiskBroken: (osd: number, isBroken: boolean): void => {
      Object.assign(this.#cluster.storeOf(osd) ?? {}, { isBroken });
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
      this.#cluster.restartDaemon(this.#cluster.machine(host));
    },
    rebuildMonitors: async (): Promise<void> => {
      const { id, handle } = this.#cluster.running[0]?.member ?? { id: "", handle: "" };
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
    simulatedData.set(this.#cluster.paths.cephConf, { images: this.#images, s3: this.#s3 });
  }

  async stop(): Promise<void> {
    simulatedData.delete(this.#cluster.paths.cephConf);
    await this.#cluster.view.stop();
  }

  async join(host: string): Promise<void> {
    const machine = Object.assign(this.#cluster.machine(host), {
      state: new SimStore(),
      member: this.#journal.admit(host),
    });
    const { id, handle } = machine.member;
    if (this.#cluster.nodes.size === 0) {
      this.#journal.record(foundKind, { founder: id, name: "life", publicNetwork });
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
    }
    this.#cluster.setPower(machine, true);
    if (this.#cluster.nodes.size === 1) await firstSettings(this.#client, signal);
    await this.#cluster.refresh();
  }

  memberOf(host: string): Member {
    const { member } = this.#cluster.machine(host);
    if (member === null) throw new Error(`${host} is not a member`);
    return member;
  }

  async installDisk(host: string, disk: NewDisk): Promise<string> {
    return this.#cluster.install(host, disk).path;
  }

  async setPower(host: string, isOn: boolean): Promise<void> {
    this.#cluster.setPower(this.#cluster.machine(host), isOn);
    await this.#cluster.refresh();
  }

  async eraseSystem(host: string): Promise<void> {
    const machine = Object.assign(this.#cluster.machine(host), { member: null });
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
      this.#cluster.clock.now += 60_000;
      await this.#cluster.refresh();
      await this.#runPolicies();
    }
    return isDone();
  }

  async #runPolicies(): Promise<void> {
    const leader = this.#cluster.leader();
    const node = leader && this.#cluster.nodes.get(leader);
    if (node) await this.#finish(node.process.run(() => node.scheduler.run(signal)));
  }

  async request<Reply>(host: string, route: RouteName, input: object = {}): Promise<Reply> {
    if (route === "capacity") await this.#readCapacity(host);
    return (await this.#finish(this.#cluster.submit(host, route, input))) as Reply;
  }

  async reported(host: string): Promise<Report[]> {
    const { daemon, cluster } = this.#cluster.node(host);
    await this.#readCapacity(host);
    const conditions = features
      .filter(({ endpoints }) => reportingRoutes.some((route) => route in endpoints))
      .flatMap((feature) => feature.conditions?.(daemon, { lease: {} } as never) ?? []);
    // The remedies of these conditions are in the capacity findings, where `status` also takes them from.
    const findings = daemon.resident(CapacityWatch).member?.assessment().findings ?? [];
    // `memberConditions` warns of every offline member, but only a member with disks can explain missing replicas.
    const offline = [...this.#cluster.machines.values()].filter(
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
    this.#cluster.quietRounds = 0;
    for (let round = 0; this.#cluster.quietRounds < restingRounds; round += 1) {
      if (round === mostRounds)
        throw new Violation("the leader never comes to rest", this.#cluster.lastDecisions());
      await this.#cluster.round();
    }
    await this.#runPolicies();
  }

  async #readCapacity(host: string): Promise<void> {
    const { daemon, process } = this.#cluster.node(host);
    await this.#cluster.refresh();
    this.#cluster.clock.now += busyMs;
    const read = async (): Promise<void> => {
      const watch = daemon.resident(CapacityWatch).member;
      // A failed renewal is only logged, so the reading is repeated to get its error.
      if ((await watch?.renewed())?.report.asOf !== new Date(this.#cluster.clock.now).toISOString())
        await watch?.read(true, signal);
    };
    await this.#finish(process.run(read));
  }

  /** Lets time pass until the work has ended. */
  async #finish<T>(work: Promise<T>): Promise<T> {
    const cluster = this.#cluster;
    let hasEnded = false;
    void Promise.allSettled([work]).then(() => {
      hasEnded = true;
    });
    for (await cluster.idle(); !hasEnded; await cluster.round()) {
      if (cluster.quietRounds === stalledRounds) await this.onStall();
      if (cluster.quietRounds > 3 * stalledRounds)
        throw new Violation("a job never ends", cluster.lastDecisions());
    }
    return work;
  }
}
