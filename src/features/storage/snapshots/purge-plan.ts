import { tolerate } from "#ceph/command/arguments.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { readFills } from "#features/storage/capacity/full-ratio.ts";
import { failsafeRatio, fullestOf } from "#features/storage/capacity/full-ratio-plan.ts";
import { readSnapshotFractions } from "#features/storage/capacity/snapshot-space.ts";
import { percent } from "#features/storage/capacity/words.ts";
import { heldSnapshots } from "#features/storage/share-volumes/change-holds.ts";
import { fewShares, readSnapshotNames } from "#features/storage/share-volumes/readings.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { subvolumeDirectory } from "#features/storage/share-volumes/subvolumes.ts";
import { mayRun, say, withCommand } from "#health/text.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { PurgePlan } from "./contract.ts";
import { holdsOn, type KnowsHolds } from "./holds.ts";
import { originOf } from "./names.ts";
import { purgeWarnings, snapshotsByTarget } from "./purge-text.ts";
import { findPolicy, policiesOf, targetNamed } from "./scheduling/stored-policies.ts";
import { shareTarget, storedTarget } from "./share-targets.ts";
import { dataPoolReader, fullPools, type KnowsPools, spaceDelayOf } from "./source-pools.ts";
import { type ReachesSources, resolveSource, type Source } from "./sources.ts";
import { snapshotStore } from "./store.ts";
import { type Target, targetText } from "./target.ts";

const listTimeoutMs = 15_000;

type Ceph = Pick<CephCommands, "run" | "placementGroups">;

/** An unfinished restore needs its snapshots even after it has stopped, to be completed or undone. */
export function isSpared(cluster: KnowsHolds, target: Target, name: string): boolean {
  return (
    originOf(name) === "backup" ||
    isHeld(cluster, target, name) ||
    holdsOn(cluster, target).some(({ snapshots }) => snapshots.includes(name))
  );
}

function isHeld({ document }: KnowsHolds, target: Target, name: string): boolean {
  return heldSnapshots(document.view().services, target).includes(name);
}

/** The targets that have a held snapshot among these, as the optional field of a plan. */
export function heldAmong(cluster: KnowsHolds, spared: PurgePlan["spared"]): Pick<PurgePlan, "held"> {
  const held = spared.filter(({ target, snapshots }) =>
    snapshots.some((name) => isHeld(cluster, targetNamed(cluster.document.view().services, target), name)),
  );
  return held.length === 0 ? {} : { held: [...new Set(held.map(({ target }) => target))] };
}

/** Like `resolveSource`, but it also finds the files that a removed share has left. Throws NOT_FOUND. */
export function resolveIncludingRemoved(
  cluster: ReachesSources,
  target: Target,
  signal: AbortSignal,
): Promise<Source> {
  return resolveSource(cluster, target, signal).catch((error: unknown) => {
    const fs = findPolicy(cluster.document.view().services, target)?.fs;
    if (target.kind !== "share" || !fs) throw error;
    return { kind: "files", target, fs, root: subvolumeDirectory(target), live: ".", naming: "exact" };
  });
}

/**
 * The shares, and whatever has had a policy, if snapshots hold data in their pools. While some pools are full, only those
 * pools count. Other images and file systems are left alone, because programs such as Incus manage their snapshots.
 */
async function sourcesHoldingSpace(cluster: KnowsPools, ceph: Ceph, signal: AbortSignal): Promise<Source[]> {
  const { services } = cluster.document.view();
  const withoutPolicy = sharesOf(services)
    .map(shareTarget)
    .filter((target) => findPolicy(services, target) === undefined);
  const fractions = await readSnapshotFractions(ceph, { signal });
  const isAnyFull = fullPools(cluster).length > 0;
  const poolsOf = dataPoolReader(cluster, signal);
  const sources: Source[] = [];
  for (const target of [
    ...policiesOf(services).map((policy) => storedTarget(services, policy)),
    ...withoutPolicy,
  ]) {
    const source = await resolveIncludingRemoved(cluster, target, signal).catch((error: unknown) => {
      if (!isMicrocephError(error, "NOT_FOUND")) throw error;
    });
    if (source === undefined) continue;
    const pools = await poolsOf(source);
    if (pools.some(({ id, isFull }) => (fractions.get(id) ?? 0) > 0 && (isFull || !isAnyFull)))
      sources.push(source);
  }
  return sources;
}

/** The snapshots of many shares. A share without an answer is left to the manager, because a full cluster needs the plan. */
async function listAtOnce(
  cluster: ReachesSources,
  sources: readonly Source[],
  signal: AbortSignal,
): Promise<Map<Source, string[] | undefined>> {
  const shares = sources.flatMap((one) => (one.kind === "files" && one.target.kind === "share" ? one : []));
  if (shares.length <= fewShares) return new Map();
  const subvolumes = shares.map(({ fs, root }) => ({ fs, path: root }));
  const names = await readSnapshotNames(cluster.deps.cephNode, subvolumes, {
    deadlineMs: listTimeoutMs,
    signal,
  });
  return new Map(shares.map((source, at) => [source, names[at]]));
}

/** The snapshots of some targets, or without targets of all that hold space. Throws NOT_FOUND. */
export async function planPurge(
  cluster: KnowsPools & KnowsHolds,
  ceph: Ceph,
  targets: readonly Target[],
  signal: AbortSignal,
): Promise<PurgePlan> {
  const sources =
    targets.length === 0
      ? await sourcesHoldingSpace(cluster, ceph, signal)
      : await Promise.all(targets.map((target) => resolveIncludingRemoved(cluster, target, signal)));
  const found: { target: Target; names: string[] }[] = [];
  const listed = await listAtOnce(cluster, sources, signal);
  for (const source of sources) {
    // A share whose files were deleted still has an entry for its policy.
    const names =
      listed.get(source) ??
      (await snapshotStore(cluster.deps.cephNode, source).names(signal).catch(tolerate("ENOENT")));
    found.push({ target: source.target, names: names?.toSorted() ?? [] });
  }
  const select = (spared: boolean): PurgePlan["removed"] =>
    found.flatMap(({ target, names }) => {
      const snapshots = names.filter((name) => isSpared(cluster, target, name) === spared);
      return snapshots.length === 0 ? [] : { target: targetText(target), snapshots };
    });
  const delay = await spaceDelayOf(cluster, ceph, sources, signal);
  return {
    removed: select(false),
    spared: select(true),
    ...heldAmong(cluster, select(true)),
    ...delay,
    waits_for_copies: delay.waits_for_copies ?? false,
  };
}

/** Throws CEPH_REFUSED if an OSD drops even the metadata server's writes, so that a purge would only wait. */
export async function refuseOverfullOsd(
  cluster: KnowsPools,
  ceph: CephCommands,
  signal: AbortSignal,
): Promise<void> {
  if (fullPools(cluster).length === 0) return;
  const fullest = fullestOf(await readFills(ceph, { signal }));
  if (fullest === undefined || fullest.fill <= failsafeRatio) return;
  if (fullest.fill < (await ceph.osdDump({ signal })).fullRatio) return;
  throw new MicrocephError(
    "CEPH_REFUSED",
    `no snapshot was deleted, because osd.${fullest.osd} on ${fullest.host} is ${percent(fullest.fill)} full, which leaves no space even to record a deletion`,
    {
      hint: say`add a disk to ${fullest.host}${withCommand("addDisk", {})}, or ${mayRun("useReserve")} first`,
    },
  );
}

/** Throws DATA_LOSS_UNCONFIRMED, unless the plan deletes nothing. */
export function refuseUnconfirmedPurge(plan: PurgePlan): void {
  if (plan.removed.length === 0) return;
  const targets = plan.removed.map(({ target }) => shellWord(target)).join(" ");
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `this would delete ${snapshotsByTarget(plan.removed).join("; ")}. Today's data does not change, but deleted files and earlier versions can then be restored only from a backup`,
    {
      hint: [
        ...purgeWarnings(plan),
        // No button: the page always confirms a purge.
        `To delete the snapshots, run: microceph snapshot purge ${targets} --yes-i-really-mean-it`,
      ].join(" "),
      data: plan,
    },
  );
}
