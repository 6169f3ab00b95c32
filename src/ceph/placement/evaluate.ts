import { CrushTree, classOfRule, domainsOf } from "./crush-tree.ts";
import { countIntact, groupId, isDamaged, isDamageUnlocated } from "./damage.ts";
import type { Forecast, OsdForecast, PoolForecast } from "./forecast.ts";
import { hashShare } from "./group-hash.ts";
import type { GroupFacts, PlacementSnapshot, PoolFacts, PoolMapping } from "./snapshot.ts";
import { type Copies, type Location, toleranceOf } from "./tolerance.ts";

type OsdSet = readonly (number | null)[];
type HostRacks = ReadonlyMap<string, string>;

/**
 * Evaluates the cluster as it is now. For each placement group, only the acting OSDs that have all of its objects
 * undamaged count. The OSDs in `stopped` count as down, and no data moves.
 * This answers "what if these OSDs fail or restart now?"
 * without running any program. `racks` gives each host's physical rack, and overrides the CRUSH map.
 */
export function evaluateNow(
  snapshot: PlacementSnapshot,
  stopped: readonly number[] = [],
  racks: HostRacks = new Map(),
): Forecast {
  const osds = snapshot.osds.map((osd) => (stopped.includes(osd.id) ? { ...osd, up: false } : osd));
  return evaluate({ ...snapshot, osds }, null, racks);
}

/** The cluster after Ceph has moved all data from the acting OSDs to the OSDs in `mappings` (by pool name). */
export function evaluateSettled(
  snapshot: PlacementSnapshot,
  mappings: ReadonlyMap<string, PoolMapping>,
): Forecast {
  return evaluate(snapshot, mappings, new Map());
}

function evaluate(
  snapshot: PlacementSnapshot,
  mappings: ReadonlyMap<string, PoolMapping> | null,
  racks: HostRacks,
): Forecast {
  const tree = new CrushTree(snapshot.crush);
  const mappingOf = (pool: PoolFacts): PoolMapping =>
    mappings?.get(pool.name) ?? pool.groups.map(({ acting }) => acting);
  const osds = forecastOsds(snapshot, tree, mappingOf, mappings !== null);
  for (const [id, osd] of osds) osds.set(id, { ...osd, rack: racks.get(osd.host ?? "") ?? osd.rack });
  const disks = new Map(snapshot.osds.map(({ id, disks }) => [id, disks]));
  const locations = new Map<number, Location>();
  const locate = (osd: number): Location => {
    let location = locations.get(osd);
    if (location === undefined) {
      const host = tree.above(osd, "host") ?? `osd.${osd}`;
      location = {
        host,
        rack: osds.get(osd)?.rack ?? host,
        disks: disks.get(osd)?.map((disk) => `${host}/${disk}`),
      };
      locations.set(osd, location);
    }
    return location;
  };

  const pools = snapshot.pools.map((pool): PoolForecast => {
    const { id, name, size, minSize, erasure, dataShards, rule } = pool;
    const mapping = mappingOf(pool);
    const unrepaired = pool.groups.map((group, index): Copies & { readonly count: number } => {
      const holders = mappings === null ? group.complete : present(mapping[index]);
      const serving = holders.filter((osd) => osds.get(osd)?.up);
      const intact = isDamageUnlocated(group) ? null : serving.filter((osd) => !group.damaged?.includes(osd));
      return { serving, intact, count: countIntact(group, serving) };
    });
    const usable =
      mappings === null
        ? unrepaired
        : unrepaired.map(({ serving }) => ({ serving, intact: serving, count: serving.length }));
    const fewerThan = (needed: number): number => usable.filter(({ count }) => count < needed).length;
    const moves = pool.groups.map((group, index) => ({
      copies: arrivals(pool, holdersOf(group, mappings !== null), mapping[index]).filter(
        (osd) => osds.get(osd)?.up,
      ).length,
      copyBytes: group.copyBytes,
    }));
    return {
      id,
      name,
      size,
      minSize,
      erasure,
      dataShards,
      rule,
      ...reachOf(snapshot, tree, rule),
      mapping,
      unmappable: mapping.filter((set) => present(set).length < size).length,
      degraded: fewerThan(size),
      belowMinSize: fewerThan(minSize),
      unreadable: fewerThan(dataShards),
      unknown: pool.groups.filter(({ state }) => /\b(unknown|stale|peering)\b/.test(state)).length,
      damaged: pool.groups.flatMap((group, index) =>
        mappings === null && isDamaged(group) ? groupId(pool, index) : [],
      ),
      tolerates: toleranceOf(usable, minSize, locate),
      ...(pool.groups.some(isDamaged) && { toleratesUnrepaired: toleranceOf(unrepaired, minSize, locate) }),
      keepsData: toleranceOf(usable, dataShards, locate),
      ...spaceOf(pool, mapping, osds, snapshot.ratios.full),
      movedCopies: sum(moves.map(({ copies }) => copies)),
      movedBytes: Math.round(sum(moves.map(({ copies, copyBytes }) => copies * copyBytes))),
    };
  });
  return {
    pools,
    osds: [...osds.values()],
    movedBytes: sum(pools.map(({ movedBytes }) => movedBytes)),
    ratios: snapshot.ratios,
  };
}

/**
 * Predicts the usage of each OSD. The prediction starts from the OSD's real usage, adds the placement groups that move
 * to the OSD, and subtracts the placement groups that move away.
 */
function forecastOsds(
  snapshot: PlacementSnapshot,
  tree: CrushTree,
  mappingOf: (pool: PoolFacts) => PoolMapping,
  isSettled: boolean,
): Map<number, OsdForecast> {
  const held = new Totals();
  const backfilling = new Totals();
  const final = new Totals();
  const groups = new Totals();
  for (const pool of snapshot.pools) {
    const mapping = mappingOf(pool);
    for (const [index, group] of pool.groups.entries()) {
      const holders = holdersOf(group, isSettled);
      held.add(present(holders), group.copyBytes);
      backfilling.add(arrivals(pool, holders, group.up), group.copyBytes);
      final.add(present(mapping[index]), group.copyBytes);
      groups.add(present(mapping[index]), 1);
    }
  }
  return new Map(
    snapshot.osds.map(({ id, up, sizeBytes, usedBytes: usedNow, dataBytes }) => {
      // The OSD's reported usage already includes what a running backfill or recovery has copied so far, so those bytes
      // must not be added twice.
      const copied = isSettled ? Math.min(backfilling.of(id), Math.max(0, dataBytes - held.of(id))) : 0;
      const change = final.of(id) - held.of(id) - copied;
      const usedBytes = Math.round(Math.max(usedNow - dataBytes, usedNow + change));
      const forecast: OsdForecast = {
        id,
        host: tree.above(id, "host"),
        rack: tree.above(id, "rack"),
        deviceClass: tree.classOf(id),
        up,
        sizeBytes,
        usedBytes,
        fill: sizeBytes === 0 ? 0 : usedBytes / sizeBytes,
        addedBytes: usedBytes - usedNow,
        groups: groups.of(id),
      };
      return [id, forecast];
    }),
  );
}

function reachOf(
  { crush, osds }: PlacementSnapshot,
  tree: CrushTree,
  ruleName: string,
): Pick<PoolForecast, "failureDomain" | "deviceClass" | "candidates" | "strayHosts"> {
  const rule = crush.rules.find(({ name }) => name === ruleName);
  if (rule === undefined)
    return { failureDomain: "osd", deviceClass: null, candidates: { osds: 0, domains: 0 }, strayHosts: [] };
  const [failureDomain = "osd"] = domainsOf(rule);
  const osdsIn = new Set(osds.filter(({ reweight }) => reweight > 0).map(({ id }) => id));
  const drawn = tree.osdsOfRule(rule);
  const candidates = drawn.filter((osd) => osdsIn.has(osd));
  const stray = drawn.filter((osd) => tree.above(osd, failureDomain) === null);
  const domains = new Set(candidates.flatMap((osd) => tree.above(osd, failureDomain) ?? []));
  return {
    failureDomain,
    deviceClass: classOfRule(rule),
    candidates: { osds: candidates.length, domains: domains.size },
    strayHosts: [...new Set(stray.flatMap((osd) => tree.above(osd, "host") ?? []))],
  };
}

function spaceOf(
  pool: PoolFacts,
  mapping: PoolMapping,
  osds: ReadonlyMap<number, OsdForecast>,
  fullRatio: number,
): Pick<PoolForecast, "fullest" | "writableBytes" | "limitedBy" | "shares"> {
  const shares = new Totals();
  for (const [index, set] of mapping.entries()) {
    shares.add(present(set), hashShare(index, mapping.length) / pool.dataShards);
  }
  let fullest: OsdForecast | null = null;
  let limitedBy: OsdForecast | null = null;
  let writable = Infinity;
  for (const [id, share] of shares) {
    const osd = osds.get(id);
    if (osd === undefined || osd.sizeBytes === 0) continue;
    if (fullest === null || osd.fill > fullest.fill) fullest = osd;
    const fits = (osd.sizeBytes * fullRatio - osd.usedBytes) / share;
    if (fits < writable) [writable, limitedBy] = [fits, osd];
  }
  return { fullest, limitedBy, shares, writableBytes: limitedBy ? Math.max(0, Math.floor(writable)) : 0 };
}

/**
 * The OSDs that have a placement group's data. These can be fewer than the acting OSDs. If the placement group's log
 * covers its whole history, Ceph does not backfill a new OSD. Instead, Ceph puts the empty OSD into the acting set at
 * once and copies the data by recovery. A prediction must treat that OSD as not having the data yet.
 */
function holdersOf({ acting, complete }: GroupFacts, isSettled: boolean): OsdSet {
  if (!isSettled || complete.length === 0) return acting;
  return acting.map((osd) => (osd !== null && complete.includes(osd) ? osd : null));
}

/**
 * The OSDs of `target` that must receive a placement group's data. In a replicated pool, an OSD needs no data if it
 * already has any replica. In an erasure-coded pool, the OSD must already have the shard for its position in `target`.
 */
function arrivals(pool: PoolFacts, holders: OsdSet, target: OsdSet = []): number[] {
  return present(
    target.filter((osd, index) => (pool.erasure ? holders[index] !== osd : !holders.includes(osd))),
  );
}

function present(set: OsdSet = []): number[] {
  return set.filter((osd) => osd !== null);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** A sum for each OSD. */
class Totals extends Map<number, number> {
  add(osds: readonly number[], amount: number): void {
    for (const osd of osds) this.set(osd, this.of(osd) + amount);
  }

  of(osd: number): number {
    return this.get(osd) ?? 0;
  }
}
