import { ruleNamed } from "#ceph/placement/changes.ts";
import { domainsOf } from "#ceph/placement/crush-tree.ts";
import type { OsdForecast, PoolForecast } from "#ceph/placement/forecast.ts";
import { checkTraits, lackOfSpace } from "#health/ceph-checks.ts";
import { type Condition, type ConditionKind, defineCondition } from "#health/condition.ts";
import {
  mayRun,
  mention,
  osdName,
  recommend,
  run,
  say,
  type Text,
  withCommand,
  worded,
} from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { DeletedObjects } from "./deleted-objects.ts";
import { type EnlargedDisk, expansionAdvice } from "./enlarged-disks.ts";
import type { Reading } from "./reading.ts";
import { delayedPercent, estimateSnapshotBytes } from "./snapshot-space.ts";
import type { SpaceView } from "./space.ts";
import { heldSnapshotsText, listed, percent, poolList } from "./words.ts";

/** An OSD or host is considered fuller than its peers if it exceeds them by this fraction of its size. */
const unevenBy = 0.1;
/** Deleted objects count as the cause if they fill this fraction of an OSD. */
const deletedCauseFill = 0.01;

/** Data that still uses space after its deletion. */
interface RetainedData {
  readonly recycledBytes?: number;
  readonly heldShares?: readonly string[];
  readonly deletedObjects?: DeletedObjects | undefined;
}

interface Fullness extends RetainedData {
  readonly view: SpaceView;
  /** The OSDs at this level, the fullest first. */
  readonly osds: readonly [OsdForecast, ...OsdForecast[]];
  readonly snapshotFractions: Reading["snapshotFractions"];
  /** The OSDs whose disks were enlarged, and that count the new space as used. */
  readonly enlarged: readonly EnlargedDisk[];
  /** True if the data that Ceph is moving takes all OSDs below the nearfull ratio. */
  readonly isRelieved: boolean;
}

function defineLevel(code: "OSD_FULL" | "OSD_BACKFILLFULL" | "OSD_NEARFULL"): ConditionKind<Fullness> {
  const isFull = code === "OSD_FULL";
  const poolsOn = ({ view, osds }: Fullness): PoolForecast[] =>
    view.clientPools().filter((pool) => view.osdsOf(pool).some((osd) => osds.includes(osd)));
  return defineCondition<Fullness>({
    ...checkTraits(code),
    severity: isFull ? "error" : "warning",
    problem: (fullness) => {
      const { view, osds } = fullness;
      const pools = poolsOn(fullness);
      const state = listed(osds.map((osd) => `${view.label(osd)} is ${percent(osd.fill)} full`));
      const writes = pools.length === 0 ? "writes" : `writes to ${poolList(pools)}`;
      const effect = isFull
        ? `, so ${writes} are blocked`
        : `; ${writes} stop at ${percent(view.forecast.ratios.full)}`;
      const main = mainPoolOn(view, osds[0]);
      const miscounted = fullness.enlarged.reduce((sum, disk) => sum + disk.miscounted, 0);
      if (miscounted > 0)
        return worded(
          say`${state}${effect}; ${formatBytes(miscounted)} count as used only because disks were enlarged`,
          lackOfSpace[code],
        );
      if (deletedFill(fullness) >= deletedCauseFill)
        return say`${worded(say`${state}${effect}`, lackOfSpace[code])}; deleted ${deletedText(fullness)}`;
      const cause = main === undefined ? "" : `; ${causeOf(view, osds[0], main)}`;
      return worded(say`${state}${effect}${cause}`, lackOfSpace[code]);
    },
    advice: (fullness) => {
      const { view, osds, snapshotFractions, enlarged } = fullness;
      if (enlarged.length > 0) return expansionAdvice(enlarged);
      if (fullness.isRelieved)
        return say`No action is needed. {Ceph|The cluster} is moving data to other disks, which frees enough space`;
      const addDisk = diskAdvice(view, osds, mainPoolOn(view, osds[0]));
      const isBlocked = view.clientPools().some((pool) => view.fullOsdOf(pool) !== undefined);
      if (deletedFill(fullness) >= deletedCauseFill)
        return isBlocked
          ? say`to free that space, stop the programs that write, and ${run("useReserve")}`
          : say`wait while the cluster frees that space. If this warning remains, ${addDisk}`;
      const deleted =
        deletedFill(fullness) > 0
          ? `. Deleted ${deletedText(fullness)}, which the cluster ${isBlocked ? "frees as soon as deleting is possible" : "is freeing now"}`
          : "";
      const deletion = isFull
        ? say`To delete data, stop the programs that write, ${mayRun("useReserve")}, and then delete images, files or objects${worded(say`. ${mention("removePool")} works without raising the ratio`, say``)}`
        : say`You can delete data to make room`;
      const freeing = say`${deletion}${deleted}${holdAdvice(fullness)}${binAdvice(fullness)}${snapshotAdvice(view, poolsOn(fullness), snapshotFractions)}`;
      const failed = failedNeighbour(fullness);
      return failed === undefined
        ? say`${freeing}. To keep all data, ${addDisk}`
        : say`First bring back or replace ${osdName(failed.id)}, which is down. ${freeing}`;
    },
  });
}

const osdFull = defineLevel("OSD_FULL");
const osdBackfillFull = defineLevel("OSD_BACKFILLFULL");
const osdNearFull = defineLevel("OSD_NEARFULL");

const quotaUsedUp = defineCondition<readonly { readonly name: string }[]>({
  ...checkTraits("POOL_FULL"),
  severity: "warning",
  problem: (pools) => say`writes to ${poolList(pools)} are blocked, because the quota is used up`,
  advice: ([first]) =>
    say`raise the quota${withCommand("ceph", { calls: [`osd pool set-quota ${shellWord(first?.name ?? "POOL")} max_bytes SIZE`] })}; a size of 0 removes the quota`,
});

/** Names the OSDs that are full or nearly full, with the cause and the steps that help. The codes are Ceph's own. */
export function fullnessFindings(
  view: SpaceView,
  { snapshotFractions, settled }: Reading,
  enlargedDisks: readonly EnlargedDisk[],
  retained: RetainedData,
): Condition[] {
  const { nearfull, backfillfull, full } = view.forecast.ratios;
  const running = view.forecast.osds.filter(({ up }) => up).toSorted((a, b) => b.fill - a.fill);
  const levels = [
    { kind: osdFull, from: full, to: Infinity },
    { kind: osdBackfillFull, from: backfillfull, to: full },
    { kind: osdNearFull, from: nearfull, to: Math.min(backfillfull, full) },
  ];
  const findings = levels.flatMap(({ kind, from, to }) => {
    const [fullest, ...others] = running.filter(({ fill }) => fill >= from && fill < to);
    if (fullest === undefined) return [];
    const osds = [fullest, ...others] as const;
    const enlarged = enlargedDisks.filter(
      ({ osd, miscounted }) => miscounted > 0 && osds.some(({ id }) => id === osd),
    );
    const isRelieved =
      settled?.osds.every(({ up, fill }) => up && fill < nearfull) === true &&
      !view.snapshot.flags.some((flag) => /^no(?:backfill|recover|rebalance)$/.test(flag));
    return kind.raise({ ...retained, view, osds, snapshotFractions, enlarged, isRelieved });
  });
  return [...findings, ...quotaFindings(view)];
}

/** The fraction of the fullest OSD that deleted S3 objects fill. */
function deletedFill({ view, osds: [osd], deletedObjects }: Fullness): number {
  const share = view.forecast.pools.find(({ name }) => name === deletedObjects?.pool)?.shares.get(osd.id);
  return ((deletedObjects?.bytes ?? 0) * (share ?? 0)) / osd.sizeBytes;
}

function deletedText({ deletedObjects }: Fullness): string {
  return `S3 objects still use about ${formatBytes(deletedObjects?.bytes ?? 0)}`;
}

/** An OSD that has taken over the data of a failed neighbour gives that data back. */
function failedNeighbour({ view, osds }: Fullness): OsdForecast | undefined {
  return view.forecast.osds.find(
    ({ id, up, host }) => !up && view.tree.weightOf(id) > 0 && osds.some((osd) => osd.host === host),
  );
}

function holdAdvice({ heldShares = [] }: Fullness): string {
  return heldShares.length === 0 ? "" : `. ${heldSnapshotsText(heldShares)}`;
}

function binAdvice({ recycledBytes = 0 }: Fullness): Text {
  if (recycledBytes === 0) return say``;
  return say`. The recycle bins of the shares hold ${formatBytes(recycledBytes)}, and also receive the files that you delete now. To empty a bin, ${mayRun("emptyRecycleBin")}`;
}

/** Deleting files frees nothing while snapshots contain them. */
function snapshotAdvice(
  view: SpaceView,
  pools: readonly PoolForecast[],
  fractions: Reading["snapshotFractions"],
): Text {
  const bytesOf = (pool: PoolForecast): number =>
    estimateSnapshotBytes(view.factsOf(pool)?.storedBytes ?? null, fractions?.get(pool.id)) ?? 0;
  const holding = pools.filter((pool) => bytesOf(pool) > 0);
  if (holding.length === 0) return say``;
  const bytes = holding.reduce((sum, pool) => sum + bytesOf(pool), 0);
  const held = `. Snapshots hold about ${formatBytes(bytes)} of deleted or overwritten data`;
  if (holding.every(({ degraded }) => degraded > 0))
    return say`${held}, but {Ceph|the cluster} cannot free that space until the missing copies of the data are back`;
  const delayed = delayedPercent(holding.flatMap((pool) => view.factsOf(pool)?.groups ?? []));
  if (delayed === 100)
    return say`${held}, but {Ceph|the cluster} cannot free that space until it has finished moving data`;
  const delay =
    delayed === 0 ? "" : `. About ${delayed} % of that space returns only after the data has finished moving`;
  return say`${held}, and also hold the files that you delete now. To free that space, ${mayRun("purgeSnapshots")}, which first lists what would be lost${delay}`;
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

function diskAdvice(view: SpaceView, osds: readonly OsdForecast[], pool: PoolForecast | undefined): Text {
  const hosts = [...new Set(osds.flatMap(({ host }) => (host === null ? [] : view.nameOf(host))))].sort();
  const [host = "NODE"] = hosts;
  const classes = new Set(view.forecast.osds.map(({ deviceClass }) => deviceClass));
  const fullClasses = [...new Set(osds.flatMap(({ deviceClass }) => deviceClass ?? []))];
  const disk = classes.size > 1 ? `a disk of the same class (${listed(fullClasses)})` : "a disk";
  const where = hosts.length > 1 ? `each of ${listed(hosts)}` : host;
  const elsewhere =
    pool !== undefined && needsEveryHost(view, pool)
      ? say` (a disk in another storage {host|node} does not help)`
      : "";
  return say`add ${disk} to ${where}${elsewhere}${recommend("addDisk", { node: host })}`;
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

function quotaFindings({ snapshot }: SpaceView): Condition[] {
  const pools = snapshot.pools.filter(
    ({ quotaBytes, storedBytes }) => quotaBytes > 0 && storedBytes >= quotaBytes,
  );
  return pools.length === 0 ? [] : [quotaUsedUp.raise(pools)];
}
