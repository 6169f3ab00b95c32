// A busy period of a simulated cluster: the passing of time, and the faults that strike in the middle of its work.
import type { RouteName } from "#features/routes.ts";
import type { JobRecord } from "#node/jobs.ts";
import type { Consents, NewDisk, Timeline, Timeouts } from "#test/life/world.ts";
import type { SimGroup } from "./group.ts";
import { busyMs, restingMs, type SimCluster } from "./sim-cluster.ts";

/** Work stalls if nothing changes for longer than the product's longest timeout, which is an hour. */
const stallMs = 75 * 60_000;
/** Work that keeps changing something for this long goes round in circles. */
const longestWorkMs = 8 * 3_600_000;

export class SimTimeline implements Timeline {
  readonly #cluster: SimCluster;

  constructor(cluster: SimCluster, backfillMinutes: number, consents: Consents) {
    this.#cluster = cluster;
    cluster.ceph.backfillMs = backfillMinutes * 60_000;
    cluster.watch.consents = consents;
  }

  end(): void {
    this.#cluster.ceph.backfillMs = 0;
    this.#cluster.watch.consents = null;
  }

  submit(host: string, route: RouteName, input: object): Promise<unknown> {
    return this.#cluster.submit(host, route, input);
  }

  async pass(seconds: number): Promise<void> {
    await this.#cluster.idle();
    for (let ms = 0; ms < seconds * 1000; ms += busyMs) await this.#cluster.round(busyMs);
  }

  async finishWork(): Promise<string[]> {
    const cluster = this.#cluster;
    const { clock } = cluster;
    const end = clock.now + longestWorkMs;
    cluster.quietRounds = 0;
    for (let changedAt = clock.now, idleRounds = 0; clock.now < Math.min(end, changedAt + stallMs);) {
      const { quietRounds } = cluster;
      await cluster.round(quietRounds < 2 ? 2 * busyMs : restingMs * (quietRounds - 1));
      if (cluster.quietRounds === 0) changedAt = clock.now;
      // For one round, nothing is open between two turns of a rollout.
      idleRounds = this.#work().length === 0 ? idleRounds + 1 : 0;
      if (idleRounds > 1) return [];
    }
    return [...this.#work(), cluster.lastDecisions()];
  }

  jobsOn(host: string): string[] {
    return this.#jobsOn(host).map(({ id }) => id);
  }

  installUsedDisk(host: string, disk: NewDisk, hasSerial: boolean): string {
    this.#cluster.install(host, disk, { hasSerial, hasFileSystem: true, isNamed: false });
    return `/dev/${this.#cluster.install(host, disk, { hasSerial, hasFileSystem: true }).name}`;
  }

  reboot(host: string, seconds: number): void {
    this.#cluster.reboot(this.#cluster.machine(host), seconds * 1000);
    this.#noteFault();
  }

  killDaemon(host: string): void {
    this.#cluster.restartDaemon(this.#cluster.machine(host));
  }

  crashOsd(osd: number, seconds: number): void {
    const { running, clock } = this.#cluster;
    const unit = `osd.${osd}`;
    running.find(({ units }) => units.includes(unit))?.downUntil.set(unit, clock.now + seconds * 1000);
    this.#noteFault();
  }

  breakDisk(osd: number): boolean {
    const store = this.#cluster.storeOf(osd);
    const isSpare = this.#cluster.ceph.pools.every(({ groups, dataShards }) =>
      groups.every((group) => this.#copiesBeside(osd, group) >= dataShards),
    );
    if (store === undefined || !isSpare) return false;
    store.isBroken = true;
    this.#noteFault();
    return true;
  }

  damageCopies(osd: number): void {
    const { ceph } = this.#cluster;
    for (const { groups, dataShards } of ceph.pools.filter(({ name }) => name !== ".mgr")) {
      const group = groups.find(({ state, acting }) => state === "active+clean" && acting.includes(osd));
      if (group !== undefined && this.#copiesBeside(osd, group) >= dataShards)
        Object.assign(group, { damaged: [osd], scrubErrors: { osds: [osd] } });
    }
    this.#noteFault();
  }

  setTimeouts(timeouts: Timeouts | null): void {
    this.#cluster.network.setTimeouts(timeouts);
  }

  isUp(osd: number): boolean {
    return this.#cluster.ceph.osds.get(osd)?.isUp === true;
  }

  hasDamage(): boolean {
    return this.#cluster.ceph.groups.some(({ scrubErrors }) => scrubErrors !== null);
  }

  downOsds(): ReturnType<Timeline["downOsds"]> {
    const down: ReturnType<Timeline["downOsds"]> = new Map();
    for (const osd of this.#cluster.ceph.osds.keys()) {
      const store = this.#cluster.storeOf(osd);
      if (store === undefined) down.set(osd, "erased");
      else if (store.isBroken) down.set(osd, "broken");
      else if (!store.isStarted) down.set(osd, "stopped");
    }
    return down;
  }

  #noteFault(): void {
    this.#cluster.watch.noteFault();
    this.#cluster.runOsds();
  }

  #copiesBeside(osd: number, { intact }: SimGroup): number {
    return intact.filter((other) => other !== osd && !this.#cluster.storeOf(other)?.isBroken).length;
  }

  #jobsOn(host: string): JobRecord[] {
    return this.#cluster
      .node(host)
      .daemon.jobs.list()
      .filter(({ state }) => state === "running");
  }

  #work(): string[] {
    const { machines, running, journal, document, ceph } = this.#cluster;
    return [
      ...running.flatMap(({ name }) =>
        this.#jobsOn(name).map(({ kind, step }) => `${kind} on ${name}: ${step}`),
      ),
      ...journal.openEntries().map(({ kind, reason }) => `${kind} is open: ${reason}`),
      ...Object.values(document.view().removals).map(({ osd }) => `osd.${osd} is to be removed`),
      ...[...machines.values()].flatMap((one) =>
        one.returnsAt === null && one.units.every((unit) => one.isReady(unit))
          ? []
          : `${one.name} is starting`,
      ),
      ...(ceph.backlog > 0 ? ["Ceph is recovering"] : []),
    ];
  }
}
