import { ruleNamed } from "#ceph/placement/changes.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import type { Forecast, OsdForecast, PoolForecast } from "#ceph/placement/forecast.ts";
import type { PlacementSnapshot, PoolFacts } from "#ceph/placement/snapshot.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import type { HostCapacity, Space } from "./contract.ts";
import { dateAfter } from "./growth.ts";
import type { HostNames } from "./survival.ts";
import { newPoolName, unavailableLimit } from "./words.ts";

/** The free space of one forecast, as pools and hosts see it. */
export class SpaceView {
  readonly forecast: Forecast;
  readonly snapshot: PlacementSnapshot;
  readonly nameOf: HostNames;
  readonly tree: CrushTree;
  readonly #osdsByRule = new Map<string, readonly OsdForecast[]>();

  /** The snapshot must have the CRUSH map and the pools for which the forecast was made. */
  constructor(snapshot: PlacementSnapshot, forecast: Forecast, nameOf: HostNames) {
    this.snapshot = snapshot;
    this.forecast = forecast;
    this.nameOf = nameOf;
    this.tree = new CrushTree(snapshot.crush);
  }

  factsOf({ id }: PoolForecast): PoolFacts | undefined {
    return this.snapshot.pools.find((pool) => pool.id === id);
  }

  /** The pools that clients use, the one that stores the most first. */
  clientPools(): PoolForecast[] {
    const stored = (pool: PoolForecast): number => this.factsOf(pool)?.storedBytes ?? 0;
    return this.forecast.pools
      .filter((pool) => !isCephsOwn(pool.name, this.factsOf(pool)?.applications ?? []))
      .toSorted((a, b) => stored(b) - stored(a) || b.mapping.length - a.mapping.length);
  }

  /** The OSDs that are up and in, and that the pool's rule may choose. */
  osdsOf({ rule }: PoolForecast): readonly OsdForecast[] {
    let osds = this.#osdsByRule.get(rule);
    if (osds === undefined) {
      const chosen = new Set(this.tree.osdsOfRule(ruleNamed(this.snapshot, rule)));
      for (const { id, reweight } of this.snapshot.osds) if (reweight === 0) chosen.delete(id);
      osds = this.forecast.osds.filter(({ id, up }) => up && chosen.has(id));
      this.#osdsByRule.set(rule, osds);
    }
    return osds;
  }

  /** `osd.2 on n1` */
  label({ id, host }: OsdForecast): string {
    return host === null ? `osd.${id}` : `osd.${id} on ${this.nameOf(host)}`;
  }

  /** Ceph blocks a pool when any OSD under its rule is full, even one that holds none of its groups. */
  fullOsdOf(pool: PoolForecast): OsdForecast | undefined {
    return this.osdsOf(pool).find(({ fill }) => fill >= this.forecast.ratios.full);
  }

  spaceOf(pool: PoolForecast): Space {
    const space = (writableBytes: number | null, limit: string): Space => ({
      pool: pool.name === newPoolName ? null : pool.name,
      writableBytes,
      limit,
      fullAt: null,
    });
    const full = this.fullOsdOf(pool);
    if (full !== undefined) return space(0, `${this.label(full)} is full`);
    if (this.snapshot.flags.includes("pausewr")) return space(0, "Ceph's pause flag is set");
    if (pool.unknown > 0) return space(null, "Ceph has no current report on parts of the pool");
    if (pool.tolerates.osds < 0) return space(0, unavailableLimit);
    const silent = this.forecast.osds.find(
      ({ id, up, sizeBytes }) => up && sizeBytes === 0 && pool.shares.has(id),
    );
    if (silent !== undefined || pool.limitedBy === null)
      return space(null, "an OSD has not reported its size yet");
    const quotaLeft = this.#quotaLeft(pool);
    if (quotaLeft < pool.writableBytes) return space(quotaLeft, "the pool has a quota");
    return space(pool.writableBytes, `${this.label(pool.limitedBy)} fills first`);
  }

  /** When the pool stops accepting writes if every pool keeps growing at its rate; null if that is not in sight. */
  fullAt(pool: PoolForecast, growthPerDay: (pool: number) => number | null, now: number): string | null {
    const days = this.osdsOf(pool).map((osd) => {
      const perDay = this.forecast.pools.reduce(
        (sum, { id, shares }) => sum + (growthPerDay(id) ?? 0) * (shares.get(osd.id) ?? 0),
        0,
      );
      return perDay > 0 && osd.sizeBytes > 0 ? this.#freeBytes(osd) / perDay : Infinity;
    });
    const ownGrowth = growthPerDay(pool.id) ?? 0;
    const soonest = Math.min(...days, ownGrowth > 0 ? this.#quotaLeft(pool) / ownGrowth : Infinity);
    return dateAfter(now, soonest);
  }

  /** An OSD's stranded space is what stays free even if the pool that suits it best is written until it is full. */
  hosts(): HostCapacity[] {
    const pools = this.clientPools();
    const strandedOn = (osd: OsdForecast): number => {
      const usable = pools.map(({ writableBytes, shares }) => writableBytes * (shares.get(osd.id) ?? 0));
      return Math.max(0, Math.round(this.#freeBytes(osd) - Math.max(0, ...usable)));
    };
    const running = this.forecast.osds.filter(
      ({ up, host, sizeBytes }) => up && host !== null && sizeBytes > 0,
    );
    return [...Map.groupBy(running, ({ host }) => host ?? "")].map(([host, osds]) => ({
      host: this.nameOf(host),
      sizeBytes: osds.reduce((sum, osd) => sum + osd.sizeBytes, 0),
      usedBytes: osds.reduce((sum, osd) => sum + osd.usedBytes, 0),
      strandedBytes: osds.reduce((sum, osd) => sum + strandedOn(osd), 0),
    }));
  }

  #freeBytes({ sizeBytes, usedBytes }: OsdForecast): number {
    return Math.max(0, sizeBytes * this.forecast.ratios.full - usedBytes);
  }

  #quotaLeft(pool: PoolForecast): number {
    const { quotaBytes = 0, storedBytes = 0 } = this.factsOf(pool) ?? {};
    return quotaBytes > 0 ? Math.max(0, quotaBytes - storedBytes) : Infinity;
  }
}
