import { MicrocephError } from "#errors/microceph-error.ts";
import { triesNeeded } from "../plan/choose-tries.ts";
import { type HostLocation, ourRoot } from "../plan/topology.ts";
import { type ClassChange, withClassChange } from "./class-edit.ts";
import { bucketWeight, withBucket, withItem, withoutItem, withWeight } from "./crush-edit.ts";
import { CrushTree, classOfRule, domainsOf } from "./crush-tree.ts";
import type { CrushMap, GroupFacts, OsdFacts, PlacementSnapshot, PoolFacts, Rule } from "./snapshot.ts";

/** A change that concerns only the CRUSH map. `applyCrushEdits` makes it in a real cluster. */
export type CrushEdit =
  | ClassChange
  /** Adds a rule, which is replicated by default. An existing rule of that name is kept, as in Ceph. */
  | {
      readonly kind: "add-rule";
      readonly name: string;
      readonly type?: "erasure";
      readonly steps: Rule["steps"];
    };

/** A hypothetical change. Hosts are named by their CRUSH bucket; `CrushTree.osdsIn` lists the OSDs of a host. */
export type Change =
  /** The OSDs are drained and purged. */
  | { readonly kind: "remove-osds"; readonly osds: readonly number[] }
  /** The OSDs are marked out, as Ceph does ten minutes after they fail. They keep their CRUSH weight. */
  | { readonly kind: "out-osds"; readonly osds: readonly number[] }
  /** The OSDs stop, and their data is not moved. */
  | { readonly kind: "stop-osds"; readonly osds: readonly number[] }
  /** The OSDs run again. With `marksIn`, they also take their data back. */
  | { readonly kind: "start-osds"; readonly osds: readonly number[]; readonly marksIn?: boolean }
  /**
   * The OSD gets an empty disk of this size, and keeps its ID and CRUSH weight. With `host`, the OSD also moves to that
   * host.
   */
  | { readonly kind: "replace-osd"; readonly osd: number; readonly sizeBytes: number; readonly host?: string }
  /** The OSD gets this CRUSH weight, in units of 1/65536 TiB. */
  | { readonly kind: "reweight-osd"; readonly osd: number; readonly weight: number }
  /**
   * Puts a host into a rack or root. The host, the rack and the root are created if necessary. An existing rack is not
   * moved.
   */
  | ({ readonly kind: "place-host"; readonly host: string } & HostLocation)
  /**
   * Adds an OSD to a host, which is created if necessary. The device class defaults to the most common class of the
   * host, or else of the cluster.
   */
  | {
      readonly kind: "add-osd";
      readonly host: string;
      readonly sizeBytes: number;
      readonly deviceClass?: string;
      /** As in `OsdFacts`. */
      readonly disks?: readonly string[];
    }
  /**
   * Moves a host into a rack, which is created if necessary. If `rack` is null, the host moves directly below the root.
   */
  | { readonly kind: "move-host"; readonly host: string; readonly rack: string | null }
  | CrushEdit
  /** If `size` is given without `minSize`, `min_size` becomes Ceph's default for that size. */
  | {
      readonly kind: "set-pool";
      readonly pool: string;
      readonly rule?: string;
      readonly size?: number;
      readonly minSize?: number;
      /** Removes the pool's upmap exceptions, which otherwise survive a change of the rule. */
      readonly clearUpmaps?: boolean;
    }
  /** Adds an empty pool. It is erasure-coded if `dataShards` is given. */
  | {
      readonly kind: "add-pool";
      readonly pool: string;
      readonly rule: string;
      readonly size: number;
      readonly minSize?: number;
      readonly groups: number;
      readonly dataShards?: number;
    };

/**
 * The snapshot after the changes have been applied to its maps, in order. No data is moved: the placement groups still
 * list the OSDs that have their data now. Throws NOT_FOUND for a pool or rule that does not exist.
 */
export function applyChanges(snapshot: PlacementSnapshot, changes: readonly Change[]): PlacementSnapshot {
  return withEnoughTries(changes.reduce(applyChange, snapshot));
}

/** Throws NOT_FOUND. */
export function ruleNamed({ crush }: PlacementSnapshot, name: string): Rule {
  const rule = crush.rules.find((candidate) => candidate.name === name);
  if (rule === undefined) throw new MicrocephError("NOT_FOUND", `there is no CRUSH rule ${name}`);
  return rule;
}

function applyChange(snapshot: PlacementSnapshot, change: Change): PlacementSnapshot {
  const { crush, osds, pools } = snapshot;
  const withOsds = (ids: readonly number[], facts: Partial<OsdFacts>): PlacementSnapshot => ({
    ...snapshot,
    osds: osds.map((osd) => (ids.includes(osd.id) ? { ...osd, ...facts } : osd)),
  });
  switch (change.kind) {
    case "remove-osds":
      return {
        ...snapshot,
        crush: change.osds.reduce(withoutItem, crush),
        osds: osds.filter(({ id }) => !change.osds.includes(id)),
      };
    case "out-osds":
      return withOsds(change.osds, { reweight: 0 });
    case "stop-osds":
      return withOsds(change.osds, { up: false });
    case "start-osds":
      return withOsds(change.osds, { up: true, ...(change.marksIn && { reweight: 1 }) });
    case "place-host":
      return { ...snapshot, crush: withHostAt(crush, change.host, change) };
    case "replace-osd": {
      const empty = { up: true, reweight: 1, sizeBytes: change.sizeBytes, usedBytes: 0, dataBytes: 0 };
      return {
        ...withOsds([change.osd], { ...empty, disks: undefined }),
        crush: change.host === undefined ? crush : withOsdOn(crush, change.osd, change.host),
        pools: pools.map((pool) => withoutCopies(pool, change.osd)),
      };
    }
    case "reweight-osd":
      return { ...snapshot, crush: withWeight(crush, change.osd, change.weight) };
    case "add-osd":
      return addOsd(snapshot, change);
    case "move-host":
      if (!crush.buckets.some(({ name }) => name === change.host)) return snapshot;
      return { ...snapshot, crush: withHostAt(crush, change.host, { root: ourRoot, rack: change.rack }) };
    case "add-rule": {
      if (crush.rules.some(({ name }) => name === change.name)) return snapshot;
      const id = lowestUnused(crush.rules, 0);
      const rule: Rule = { id, name: change.name, type: change.type ?? "replicated", steps: change.steps };
      return { ...snapshot, crush: { ...crush, rules: [...crush.rules, rule] } };
    }
    case "set-osd-class":
    case "set-rule-class":
      return { ...snapshot, crush: withClassChange(crush, change) };
    case "rename-class":
      return {
        ...snapshot,
        crush: withClassChange(crush, change),
        pools: pools.map((pool) => ({ ...pool, rule: change.rules[pool.rule] ?? pool.rule })),
      };
    case "set-pool":
      return setPool(snapshot, change);
    case "add-pool":
      return { ...snapshot, pools: [...pools, newPool(snapshot, change)] };
  }
}

function withHostAt(crush: CrushMap, name: string, { root, rack }: HostLocation): CrushMap {
  const withRoot = withBucket(withBucket(crush, name, "host", ourRoot), root, "root", "");
  const prepared = rack === null ? withRoot : withBucket(withRoot, rack, "rack", root);
  const host = prepared.buckets.find((bucket) => bucket.name === name);
  return host === undefined ? crush : withItem(prepared, rack ?? root, host.id, bucketWeight(host));
}

/**
 * Moves an OSD to another host's bucket and keeps the OSD's CRUSH weight, as Ceph does when the OSD starts on that
 * host.
 */
function withOsdOn(crush: CrushMap, osd: number, host: string): CrushMap {
  const tree = new CrushTree(crush);
  if (tree.above(osd, "host") === host) return crush;
  return withItem(withBucket(crush, host, "host", ourRoot), host, osd, tree.weightOf(osd));
}

function withoutCopies(pool: PoolFacts, osd: number): PoolFacts {
  const groups = pool.groups.map((group) => ({
    ...group,
    acting: group.acting.map((id) => (id === osd ? null : id)),
    complete: group.complete.filter((id) => id !== osd),
  }));
  return { ...pool, groups };
}

function addOsd(snapshot: PlacementSnapshot, change: Change & { kind: "add-osd" }): PlacementSnapshot {
  const { crush, osds } = snapshot;
  const tree = new CrushTree(crush);
  const id = lowestUnused([...osds, ...crush.devices], 1);
  const neighbours = tree.osdsIn(change.host);
  const peers = neighbours.length > 0 ? neighbours : osds.map((osd) => osd.id);
  const deviceClass = change.deviceClass ?? mostCommon(peers.flatMap((osd) => tree.classOf(osd) ?? []));
  const prepared = withBucket(
    { ...crush, devices: [...crush.devices, { id, deviceClass }] },
    change.host,
    "host",
    ourRoot,
  );
  const weight = Math.max(1, Math.floor((change.sizeBytes / 2 ** 40) * 0x10000));
  // BlueStore needs some space for itself even when it is empty.
  const overheads = osds.filter((osd) => osd.sizeBytes > 0).map((osd) => osd.usedBytes - osd.dataBytes);
  const usedBytes = overheads.length === 0 ? 0 : Math.min(...overheads, change.sizeBytes / 20);
  return {
    ...snapshot,
    crush: withItem(prepared, change.host, id, weight),
    osds: [
      ...osds,
      {
        id,
        up: true,
        reweight: 1,
        sizeBytes: change.sizeBytes,
        usedBytes,
        dataBytes: 0,
        disks: change.disks,
      },
    ],
  };
}

function setPool(snapshot: PlacementSnapshot, change: Change & { kind: "set-pool" }): PlacementSnapshot {
  const pool = snapshot.pools.find(({ name }) => name === change.pool);
  if (pool === undefined) throw new MicrocephError("NOT_FOUND", `there is no pool ${change.pool}`);
  const changed: PoolFacts = {
    ...pool,
    rule: ruleNamed(snapshot, change.rule ?? pool.rule).name,
    groups: change.clearUpmaps
      ? pool.groups.map(({ upmap: _upmap, upmapItems: _items, ...group }) => group)
      : pool.groups,
    size: change.size ?? pool.size,
    minSize: change.minSize ?? (change.size === undefined ? pool.minSize : defaultMinSize(change.size)),
  };
  return { ...snapshot, pools: snapshot.pools.map((other) => (other === pool ? changed : other)) };
}

function newPool(snapshot: PlacementSnapshot, change: Change & { kind: "add-pool" }): PoolFacts {
  const { size, dataShards } = change;
  const group: GroupFacts = { state: "creating", acting: [], up: [], complete: [], copyBytes: 0 };
  return {
    // This ID is a guess. Ceph never reuses the ID of a deleted pool, so the real pool may get a higher ID. CRUSH
    // hashes the pool's ID, so the real placement may then differ from the prediction.
    id: Math.max(0, ...snapshot.pools.map(({ id }) => id)) + 1,
    name: change.pool,
    size,
    minSize:
      change.minSize ??
      (dataShards === undefined ? defaultMinSize(size) : Math.min(size - 1, dataShards + 1)),
    erasure: dataShards !== undefined,
    dataShards: dataShards ?? 1,
    rule: ruleNamed(snapshot, change.rule).name,
    placements: change.groups,
    applications: [],
    storedBytes: 0,
    quotaBytes: 0,
    groups: Array.from({ length: change.groups }, () => group),
  };
}

/**
 * Raises `choose_total_tries` in the snapshot, as the leader would do in the real cluster if the failure domains have
 * very unequal weights.
 */
function withEnoughTries(snapshot: PlacementSnapshot): PlacementSnapshot {
  const { crush } = snapshot;
  const tree = new CrushTree(crush);
  const osds = snapshot.osds.map(({ id, reweight }) => ({
    name: `osd.${id}`,
    host: tree.above(id, "host"),
    rack: tree.above(id, "rack"),
    crushWeight: tree.weightOf(id),
    deviceClass: tree.classOf(id),
    reweight,
  }));
  const pools = snapshot.pools
    .filter(({ erasure }) => !erasure)
    .map(({ size, rule: name }) => {
      const rule = ruleNamed(snapshot, name);
      return { size, rule: name, over: domainsOf(rule).at(-1) ?? null, deviceClass: classOfRule(rule) };
    });
  const tries = Math.max(crush.tunables.choose_total_tries ?? 0, triesNeeded(osds, pools));
  return { ...snapshot, crush: { ...crush, tunables: { ...crush.tunables, choose_total_tries: tries } } };
}

function defaultMinSize(size: number): number {
  return size - Math.floor(size / 2);
}

function lowestUnused(taken: readonly { readonly id: number }[], first: number): number {
  const ids = new Set(taken.map(({ id }) => id));
  let id = first;
  while (ids.has(id)) id += 1;
  return id;
}

function mostCommon(values: readonly string[]): string | null {
  const count = (value: string): number => values.filter((other) => other === value).length;
  return [...new Set(values)].sort((a, b) => count(b) - count(a))[0] ?? null;
}
