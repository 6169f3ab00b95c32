import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import { repairAdvice } from "./damage.ts";
import type { Forecast, OsdForecast, PoolForecast } from "./forecast.ts";

/** At most this many pools or OSDs are described in one message. */
const mostNamed = 3;

/**
 * Why a change must not be made, as sentences without a final full stop; empty if there is no obstacle.
 * Problems that the cluster has anyway are omitted, so `before` is the prediction without the change.
 */
export function obstaclesOf(before: Forecast, after: Forecast): string[] {
  const worse = (count: "unmappable" | "belowMinSize"): PoolForecast[] =>
    after.pools.filter((pool) => pool[count] > (poolNamed(before, pool.name)?.[count] ?? 0));
  const unmappable = worse("unmappable");
  const blocked = worse("belowMinSize").filter((pool) => !unmappable.includes(pool));
  const overfull = overfullOsds(after).filter(
    ({ id, usedBytes }) => usedBytes > (before.osds.find((osd) => osd.id === id)?.usedBytes ?? 0),
  );
  const wasStray = new Set(before.pools.flatMap(({ strayHosts }) => strayHosts));
  const stray = after.pools.flatMap(({ strayHosts, failureDomain }) =>
    strayHosts.filter((host) => !wasStray.has(host)).map((host) => strayText(host, failureDomain)),
  );
  return [
    ...unmappable.map(unmappableText),
    ...new Set(stray),
    ...blocked.map(blockedText),
    ...overfull.map((osd) => overfullText(osd, after.ratios.nearfull)),
  ];
}

function strayText(host: string, domain: string): string {
  return `${host} would be in no ${domain}, although replicas are spread over ${domain}s`;
}

export function poolNamed({ pools }: Forecast, name: string): PoolForecast | undefined {
  return pools.find((pool) => pool.name === name);
}

/** The OSDs that would gain data and end above the limit, fullest first. */
export function overfullOsds({ osds, ratios }: Forecast, limit = ratios.nearfull): OsdForecast[] {
  return osds
    .filter(({ up, fill, addedBytes }) => up && addedBytes > 0 && fill > limit)
    .sort((a, b) => b.fill - a.fill);
}

/** Joins the first few sentences, and counts the others. */
export function summarize(sentences: readonly string[]): string {
  const more = sentences.length - mostNamed;
  return [...sentences.slice(0, mostNamed), ...(more > 0 ? [`and ${more} more`] : [])].join("; ");
}

export function percent(ratio: number): string {
  return `${Math.round(ratio * 100)} %`;
}

export function overfullText(
  { id, host, fill, sizeBytes, usedBytes }: OsdForecast,
  nearfull: number,
): string {
  const excess = formatBytes(Math.max(0, Math.ceil(usedBytes - sizeBytes * nearfull)));
  const name = host === null ? `osd.${id}` : `osd.${id} on ${host}`;
  return `${name} would be ${percent(fill)} full, which is ${excess} above the nearfull limit of ${percent(nearfull)}`;
}

export function unmappableText(pool: PoolForecast): string {
  const { name, size, erasure, dataShards, failureDomain, deviceClass, candidates } = pool;
  const copies = erasure ? `${size} shards (${dataShards}+${size - dataShards})` : counted(size, "replica");
  const osd = deviceClass === null ? "OSD" : `${deviceClass} OSD`;
  const head = `pool ${name} keeps ${copies}`;
  if (candidates.osds < size) {
    // The wording is fixed, because MicroCeph's Juju charm searches the error for "need at least 3 OSDs".
    return `${head} and would need at least ${counted(size, osd)}, but would have ${candidates.osds}`;
  }
  if (failureDomain !== "osd" && candidates.domains < size && pool.unmappable === pool.mapping.length) {
    return `${head} across ${failureDomain}s, but only ${counted(candidates.domains, failureDomain)} would have ${osd}s`;
  }
  return `${head}, but its CRUSH rule ${pool.rule} would find too few OSDs for ${pool.unmappable} of its ${counted(pool.mapping.length, "placement group")}`;
}

export function blockedText({
  name,
  belowMinSize,
  mapping,
  minSize,
  erasure,
  damaged,
  tolerates,
}: PoolForecast): string {
  if (damaged.length > 0 && tolerates.osds >= 0)
    return `pool ${name} would have too few intact copies, because a scrub has found damage. ${repairAdvice(damaged)}`;
  const copies = counted(minSize, erasure ? "shard" : "replica");
  return `pool ${name} would stop serving I/O, because ${belowMinSize} of its ${counted(mapping.length, "placement group")} would have fewer than ${copies}`;
}
