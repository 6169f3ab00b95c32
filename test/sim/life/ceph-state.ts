// The maps of a simulated Ceph, and where its data is. Data moves to the OSDs that `crushtool` chooses.
import { bucketWeight, unusedBucketIds, withBucket, withItem } from "#ceph/placement/crush-edit.ts";
import { replicatedSteps } from "#ceph/placement/crush-tree.ts";
import type { Bucket, CrushMap } from "#ceph/placement/snapshot.ts";
import { sourceOf } from "#test/support/mixed-ceph.ts";
import { emptyCrushMap } from "#test/support/placement.ts";
import { mappingLines } from "./crush-runs.ts";
import { SimGroup } from "./group.ts";

export interface SimOsd {
  uuid: string;
  isUp: boolean;
  isIn: boolean;
  isDestroyed: boolean;
  downSince: number;
  bytes: number;
  isEncrypted: boolean;
  hasDb: boolean;
}

export interface SimPool {
  readonly id: number;
  readonly name: string;
  readonly profile: string;
  readonly dataShards: number;
  readonly applications: Record<string, Record<string, string>>;
  readonly groups: SimGroup[];
  size: number;
  minSize: number;
  rule: number;
  storedBytes: number;
}

export interface CephDeps {
  readonly isRunning: (type: string, handle: string) => boolean;
  readonly now: () => number;
  readonly beforeErasure: (osd: number) => void;
}

export class CephState {
  /** How long the slowest groups need to fill a new OSD. */
  backfillMs = 0;
  epoch = 1;
  readonly osds = new Map<number, SimOsd>();
  readonly profiles: Record<string, { k: string; m: string }> = {};
  /** By `SECTION NAME`. */
  readonly config = new Map<string, string>();
  readonly keyStore = new Map<string, string>();
  /** The IDs of the buckets that have the flag `noout`. */
  readonly noout = new Set<number>();
  /** By name, with the IDs of the metadata pool and the data pools. */
  readonly fileSystems = new Map<string, number[]>();
  /** The handles of the hosts on which each kind of daemon is placed. */
  readonly placed = { mon: new Set<string>(), mgr: new Set<string>(), mds: new Set<string>() };
  monitorEpoch = 1;
  readonly #deps: CephDeps;
  /** The mappings under the present CRUSH map, by the options of `crushtool`. */
  readonly #mappings = new Map<string, number[][]>();
  #crush: CrushMap = {
    ...emptyCrushMap,
    rules: [{ id: 0, name: "replicated_rule", type: "replicated", steps: replicatedSteps("host") }],
  };
  #pools: SimPool[] = [];
  #lastPoolId = 0;
  #movedAt = 0;

  constructor(deps: CephDeps) {
    this.#deps = deps;
  }

  get crush(): CrushMap {
    return this.#crush;
  }

  /** Like Ceph, gives every bucket a hidden copy for each device class. */
  set crush(map: CrushMap) {
    const classes = [...new Set(map.devices.flatMap(({ deviceClass }) => deviceClass ?? []))];
    const nextId = unusedBucketIds(map);
    const buckets = map.buckets.map((bucket) => ({
      ...bucket,
      classIds: Object.fromEntries(classes.map((name) => [name, bucket.classIds[name] ?? nextId()])),
    }));
    this.#crush = { ...map, buckets };
    this.#mappings.clear();
    this.epoch += 1;
  }

  /** The pools, after their groups have peered. */
  get pools(): readonly SimPool[] {
    if (this.#movedAt !== this.epoch) for (const pool of this.#pools) this.#move(pool);
    this.#movedAt = this.epoch;
    return this.#pools;
  }

  running(type: keyof CephState["placed"]): string[] {
    return [...this.placed[type]].filter((handle) => this.#deps.isRunning(type, handle));
  }

  get hasQuorum(): boolean {
    return this.running("mon").length * 2 > this.placed.mon.size;
  }

  bucket(name: string): Bucket | undefined {
    return this.crush.buckets.find((bucket) => bucket.name === name);
  }

  parentOf(id: number): Bucket | undefined {
    return this.crush.buckets.find(({ items }) => items.some((item) => item.id === id));
  }

  /** Ceph's `insert_item`: creates the missing buckets of a location from the bottom up, and stops at the first that exists. */
  insert(id: number, weight: number, location: Readonly<Record<string, string>>): void {
    let [item, map] = [{ id, weight }, this.crush];
    for (const { name: type } of map.types) {
      const name = location[type];
      if (name === undefined) continue;
      const exists = map.buckets.some((bucket) => bucket.name === name);
      map = withItem(withBucket(map, name, type, ""), name, item.id, item.weight);
      const bucket = map.buckets.find((one) => one.name === name);
      if (exists || bucket === undefined) break;
      item = { id: bucket.id, weight: bucketWeight(bucket) };
    }
    this.crush = map;
  }

  /** An OSD starts. It sets its class unless it has one, and moves itself below its host unless it is there. */
  boot(id: number, host: string, devices: Pick<SimOsd, "bytes" | "isEncrypted" | "hasDb">): void {
    const osd = this.osds.get(id);
    if (osd === undefined) throw new Error(`osd.${id} is not registered`);
    if (!this.crush.devices.some((device) => device.id === id && device.deviceClass))
      this.setClass(id, "hdd");
    const parent = this.parentOf(id);
    const weight = parent?.items.find((item) => item.id === id)?.weight;
    if (parent?.name !== host) this.insert(id, weight ?? devices.bytes / 2 ** 24, { host, root: "default" });
    Object.assign(osd, devices, { isUp: true, isIn: true });
    this.epoch += 1;
  }

  setClass(id: number, deviceClass: string | null): void {
    const devices = [...this.crush.devices.filter((device) => device.id !== id), { id, deviceClass }];
    this.crush = { ...this.crush, devices: devices.sort((a, b) => a.id - b.id) };
  }

  addPool(pool: Pick<SimPool, "name" | "profile" | "size" | "minSize" | "rule">, groups: number): void {
    this.#lastPoolId += 1;
    this.#pools.push({
      ...pool,
      id: this.#lastPoolId,
      dataShards: Number(this.profiles[pool.profile]?.k ?? 1),
      applications: {},
      storedBytes: 0,
      groups: Array.from({ length: groups }, () => new SimGroup()),
    });
    this.epoch += 1;
  }

  removePool(name: string): void {
    this.#pools = this.#pools.filter((pool) => pool.name !== name);
    this.epoch += 1;
  }

  /** The data on an OSD is destroyed. */
  erase(id: number): void {
    this.#deps.beforeErasure(id);
    for (const group of this.groups) group.drop(id);
    this.epoch += 1;
  }

  get groups(): SimGroup[] {
    return this.pools.flatMap(({ groups }) => groups);
  }

  /** The number of objects that are still to be recovered, at one object per second and copy. */
  get backlog(): number {
    const times = this.groups.flatMap(({ arrivals }) => [...arrivals.values()]);
    return times.reduce((sum, dueAt) => sum + Math.max(1, Math.ceil((dueAt - this.#deps.now()) / 1000)), 0);
  }

  /** Time has passed, in which clients have written and recovery has progressed. */
  advance(): void {
    for (const group of this.backfillMs === 0 ? [] : this.groups) {
      group.write();
      if (group.arrivals.values().some((dueAt) => dueAt <= this.#deps.now())) this.epoch += 1;
    }
  }

  usedBytes(id: number): number {
    const share = ({ groups, storedBytes, dataShards }: SimPool): number =>
      (groups.filter(({ holders }) => holders.includes(id)).length * storedBytes) /
      groups.length /
      dataShards;
    return this.pools.reduce((sum, pool) => sum + share(pool), 0);
  }

  #move(pool: SimPool): void {
    const isUp = (id: number): boolean => this.osds.get(id)?.isUp === true;
    const key = [
      pool.rule,
      pool.size,
      ...[...this.osds].flatMap(([id, { isIn }]) => (isIn ? id : [])),
    ].join();
    const mappings = this.#mappings.get(key) ?? this.#mappingsOf(pool);
    this.#mappings.set(key, mappings);
    for (const [index, group] of pool.groups.entries()) {
      const backfillMs = this.backfillMs / (1 + (index % 2));
      group.peer(pool, { mapping: mappings[index] ?? [], isUp, now: this.#deps.now(), backfillMs });
    }
  }

  #mappingsOf({ rule, size }: SimPool): number[][] {
    const placed = this.crush.devices.filter(({ id }) => this.parentOf(id) !== undefined);
    const source = sourceOf({
      ...this.crush,
      devices: placed,
      rules: this.crush.rules.filter(({ id }) => id === rule),
    });
    if (placed.length === 0 || !source.includes("\nrule ")) return [];
    const out = placed.flatMap(({ id }) => (this.osds.get(id)?.isIn ? [] : ["--weight", String(id), "0"]));
    const lines = mappingLines(source, ["--rule", String(rule), "--num-rep", String(size), ...out]);
    return lines.map((line) => JSON.parse(line.slice(line.indexOf("["))) as number[]);
  }
}
