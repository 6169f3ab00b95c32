import type { Capacity, PoolCapacity } from "#features/storage/capacity/contract.ts";
import { dailyGrowth, dateAfter, growthWindowMs } from "#features/storage/capacity/growth.ts";
import type { UsageItem, UsageRecord, UsageTrend } from "./contract.ts";
import type { Interval } from "./ring.ts";
import type { Measured, Survey } from "./survey.ts";

/** Only the largest items of each kind are listed and recorded, which bounds the size of a record. */
export const mostItemsOfKind = 50;

export interface UsageFacts {
  readonly capacity: Pick<Capacity, "space" | "pools">;
  /** Null if shares and buckets were not measured. */
  readonly survey: Survey | null;
  /** The recent records, from which the growth of shares and buckets is computed. */
  readonly recent: readonly UsageRecord[];
  readonly now: number;
}

type CurrentItem = Omit<UsageItem, "history">;

/** The current usage as a record of the history. */
export function usageRecordOf(facts: UsageFacts): UsageRecord {
  const known = currentItems(facts).items.flatMap((item) =>
    item.bytes === null ? [] : [[keyOf(item), item.bytes]],
  );
  return { at: facts.now, bytes: Object.fromEntries(known) };
}

export function usageReport(
  facts: UsageFacts,
  intervals: readonly Interval<UsageRecord>[],
): Omit<UsageTrend, "measuring"> {
  const { items, omitted } = currentItems(facts);
  const nowSeconds = Math.floor(facts.now / 1000);
  // The current interval is not a gap merely because its record is still to come.
  const past = intervals
    .filter(({ record }, index) => record !== undefined || index < intervals.length - 1)
    .map(({ start, record }) => ({ seconds: Math.floor((record?.at ?? start) / 1000), record }))
    .filter(({ seconds }) => seconds < nowSeconds);
  return {
    times: [...past.map(({ seconds }) => seconds), nowSeconds],
    items: items.map((item) => ({
      ...item,
      history: [...past.map(({ record }) => record?.bytes[keyOf(item)] ?? null), item.bytes],
    })),
    omitted,
    unmeasured: (["share", "bucket"] as const).filter((kind) => facts.survey?.[kind] === null),
  };
}

function keyOf({ kind, name }: Pick<UsageItem, "kind" | "name">): string {
  return `${kind}/${name}`;
}

function currentItems(facts: UsageFacts): { items: CurrentItem[]; omitted: number } {
  const pools = facts.capacity.pools.filter(({ internal }) => !internal);
  const kinds = [
    ...(["share", "bucket"] as const).map((kind) =>
      (facts.survey?.[kind] ?? []).map((measured) => measuredItem(kind, measured, facts)),
    ),
    pools.map(poolItem),
  ];
  const listed = kinds.flatMap((items) =>
    items.toSorted((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0)).slice(0, mostItemsOfKind),
  );
  return { items: [clusterItem(facts.capacity), ...listed], omitted: kinds.flat().length - listed.length };
}

function clusterItem({ pools: all, space }: UsageFacts["capacity"]): CurrentItem {
  const pools = all.filter(({ internal }) => !internal);
  const growths = pools.flatMap(({ growthBytesPerDay }) => growthBytesPerDay ?? []);
  const isKnown = space !== null && space.writableBytes !== null;
  return {
    kind: "cluster",
    name: "",
    bytes: isKnown ? pools.reduce((sum, { storedBytes }) => sum + (storedBytes ?? 0), 0) : null,
    quotaBytes: null,
    freeBytes: space?.writableBytes ?? null,
    growthBytesPerDay: growths.length === 0 ? null : growths.reduce((sum, growth) => sum + growth),
    fullAt: space?.fullAt ?? null,
  };
}

function poolItem({
  pool,
  storedBytes,
  writableBytes,
  growthBytesPerDay,
  fullAt,
}: PoolCapacity): CurrentItem {
  return {
    kind: "pool",
    name: pool,
    // Without the free space, the reading is outdated or lacks parts of the pool.
    bytes: writableBytes === null ? null : storedBytes,
    quotaBytes: null,
    freeBytes: writableBytes,
    growthBytesPerDay,
    fullAt,
  };
}

/** A share or a bucket is full when its quota is reached or when its pool is full, whichever comes first. */
function measuredItem(
  kind: "share" | "bucket",
  { name, bytes, quotaBytes, pools }: Measured,
  { capacity, recent, now }: UsageFacts,
): CurrentItem {
  const [pool] = capacity.pools
    .filter((candidate) => pools.includes(candidate.pool))
    .toSorted((a, b) => (b.storedBytes ?? 0) - (a.storedBytes ?? 0));
  const { writableBytes = null, fullAt: poolFullAt = null } = pool ?? capacity.space ?? {};
  const key = keyOf({ kind, name });
  const points = recent.flatMap(({ at, bytes: all }) => {
    const earlier = all[key];
    return earlier === undefined || now - at > growthWindowMs ? [] : [{ at, bytes: earlier }];
  });
  const growth = dailyGrowth([...points, { at: now, bytes }]);
  const quotaLeft = quotaBytes === null ? Infinity : Math.max(0, quotaBytes - bytes);
  const quotaFullAt = growth !== null && growth > 0 ? dateAfter(now, quotaLeft / growth) : null;
  return {
    kind,
    name,
    bytes,
    quotaBytes,
    freeBytes: writableBytes === null ? null : Math.min(writableBytes, quotaLeft),
    growthBytesPerDay: growth,
    fullAt: [quotaFullAt, poolFullAt].filter((date) => date !== null).sort()[0] ?? null,
  };
}
