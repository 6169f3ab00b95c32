import { ruleNamed } from "../../../ceph/placement/changes.ts";
import { domainsOf } from "../../../ceph/placement/crush-tree.ts";
import type { OsdForecast, PoolForecast } from "../../../ceph/placement/forecast.ts";
import { formatBytes } from "../../../ids/byte-size.ts";
import { shellWord } from "../../../ids/shell-word.ts";
import type { Finding } from "../../monitoring/doctor/contract.ts";
import type { Reading } from "./reading.ts";
import { estimateSnapshotBytes } from "./snapshot-space.ts";
import type { SpaceView } from "./space.ts";
import { listed, percent, poolList } from "./words.ts";

/** An OSD or host is considered fuller than its peers if it exceeds them by this fraction of its size. */
const unevenBy = 0.1;

/** Names the OSDs that are full or nearly full, with the cause and the steps that help. The codes are Ceph's own. */
export function fullnessFindings(
  view: SpaceView,
  snapshotFractions: Reading["snapshotFractions"],
): Finding[] {
  const { nearfull, backfillfull, full } = view.forecast.ratios;
  const running = view.forecast.osds.filter(({ up }) => up).toSorted((a, b) => b.fill - a.fill);
  const levels = [
    { code: "OSD_FULL", from: full, to: Infinity },
    { code: "OSD_BACKFILLFULL", from: backfillfull, to: full },
    { code: "OSD_NEARFULL", from: nearfull, to: Math.min(backfillfull, full) },
  ];
  const findings = levels.flatMap(({ code, from, to }): Finding[] => {
    const osds = running.filter(({ fill }) => fill >= from && fill < to);
    const [fullest] = osds;
    if (fullest === undefined) return [];
    const pools = view.clientPools().filter((pool) => view.osdsOf(pool).some((osd) => osds.includes(osd)));
    const state = listed(osds.map((osd) => `${view.label(osd)} is ${percent(osd.fill)} full`));
    const writes = pools.length === 0 ? "writes" : `writes to ${poolList(pools)}`;
    const isFull = code === "OSD_FULL";
    const effect = isFull ? `, so ${writes} are blocked` : `; ${writes} stop at ${percent(full)}`;
    const main = mainPoolOn(view, fullest);
    const cause = main === undefined ? "" : `; ${causeOf(view, fullest, main)}`;
    const deletion = isFull
      ? "To delete data instead, stop the programs that write, run `microceph capacity raise-full-ratio`, and then delete images, files or objects. `microceph pool remove` works without raising the ratio"
      : "Alternatively, delete data";
    const remedy = `${diskAdvice(view, osds, main)}. ${deletion}${snapshotAdvice(view, pools, snapshotFractions)}`;
    return [{ code, severity: isFull ? "error" : "warning", text: `${state}${effect}${cause}`, remedy }];
  });
  return [...findings, ...quotaFindings(view)];
}

/** Deleting files frees nothing while snapshots contain them. */
function snapshotAdvice(
  view: SpaceView,
  pools: readonly PoolForecast[],
  fractions: Reading["snapshotFractions"],
): string {
  const bytesOf = (pool: PoolForecast): number =>
    estimateSnapshotBytes(view.factsOf(pool)?.storedBytes ?? null, fractions?.get(pool.id)) ?? 0;
  const holding = pools.filter((pool) => bytesOf(pool) > 0);
  if (holding.length === 0) return "";
  const bytes = holding.reduce((sum, pool) => sum + bytesOf(pool), 0);
  const held = `. Snapshots hold about ${formatBytes(bytes)} of deleted or overwritten data`;
  return holding.every(({ degraded }) => degraded > 0)
    ? `${held}, but Ceph cannot free that space until the missing copies of the data are back`
    : `${held}, and also hold the files that you delete now. To free that space, run \`microceph snapshot purge\`, which first lists what would be lost`;
}

/** The pool that occupies the most space on an OSD. */
function mainPoolOn(view: SpaceView, osd: OsdForecast): PoolForecast | undefined {
  const bytesOf = (pool: PoolForecast): number =>
    (view.factsOf(pool)?.storedBytes ?? 0) * (pool.shares.get(osd.id) ?? 0);
  return view.forecast.pools
    .filter((pool) => bytesOf(pool) > 0)
    .toSorted((a, b) => bytesOf(b) - bytesOf(a))[0];
}

function causeOf(view: SpaceView, osd: OsdForecast, pool: PoolForecast): string {
  const host = view.nameOf(osd.host ?? "its host");
  const peers = view.osdsOf(pool);
  const neighbours = peers.filter((peer) => peer.host === osd.host);
  const emptied = view.snapshot.osds.filter(
    ({ id, reweight }) =>
      view.tree.above(id, "host") === osd.host && (reweight === 0 || view.tree.weightOf(id) === 0),
  );
  const others = fillOf(peers.filter((peer) => peer.host !== osd.host));
  if (fillOf(peers) > osd.fill - unevenBy && (others === 0 || others > osd.fill - unevenBy)) {
    return `the disks are too small for the stored data, most of which is in pool ${pool.name}`;
  }
  if (emptied.length > 0) {
    return `osd.${osd.id} has taken over data from ${listed(emptied.map(({ id }) => `osd.${id}`))}, which ${host} no longer uses`;
  }
  if (needsEveryHost(view, pool) && fillOf(neighbours) > others + unevenBy) {
    return `${host} has less disk space than the other hosts, but must store the same fraction of pool ${pool.name}`;
  }
  return `pool ${pool.name} is spread unevenly, and its OSDs are only ${percent(fillOf(peers))} full on average`;
}

function diskAdvice(view: SpaceView, osds: readonly OsdForecast[], pool: PoolForecast | undefined): string {
  const hosts = [...new Set(osds.flatMap(({ host }) => (host === null ? [] : view.nameOf(host))))].sort();
  const [host = "NODE"] = hosts;
  const classes = new Set(view.forecast.osds.map(({ deviceClass }) => deviceClass));
  const fullClasses = [...new Set(osds.flatMap(({ deviceClass }) => deviceClass ?? []))];
  const disk = classes.size > 1 ? `a disk of the same class (${listed(fullClasses)})` : "a disk";
  const where = hosts.length > 1 ? `each of ${listed(hosts)}` : host;
  const command = `microceph disk add PATH --target ${shellWord(host)}`;
  const elsewhere =
    pool !== undefined && needsEveryHost(view, pool) ? "; a disk in another storage host does not help" : "";
  return `add ${disk} to ${where} with \`${command}\`${elsewhere}`;
}

/** True if every host holds a fixed share of each object, so that data cannot move from one host to another. */
function needsEveryHost(view: SpaceView, pool: PoolForecast): boolean {
  const [domain = "osd"] = domainsOf(ruleNamed(view.snapshot, pool.rule));
  return domain !== "osd" && new Set(view.osdsOf(pool).map(({ host }) => host)).size <= pool.size;
}

function fillOf(osds: readonly OsdForecast[]): number {
  const size = osds.reduce((sum, osd) => sum + osd.sizeBytes, 0);
  return size === 0 ? 0 : osds.reduce((sum, osd) => sum + osd.usedBytes, 0) / size;
}

function quotaFindings({ snapshot }: SpaceView): Finding[] {
  const pools = snapshot.pools.filter(
    ({ quotaBytes, storedBytes }) => quotaBytes > 0 && storedBytes >= quotaBytes,
  );
  const [first] = pools;
  if (first === undefined) return [];
  const text = `writes to ${poolList(pools)} are blocked, because the quota is used up`;
  const remedy = `raise the quota with \`ceph osd pool set-quota ${shellWord(first.name)} max_bytes SIZE\`; a size of 0 removes the quota`;
  return [{ code: "POOL_FULL", severity: "warning", text, remedy }];
}
