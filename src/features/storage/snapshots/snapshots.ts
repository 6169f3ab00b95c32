import { z } from "zod";
import type { CephCommands } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { heldSnapshots } from "#features/storage/share-volumes/change-holds.ts";
import { updatePreviousVersions } from "#features/storage/share-volumes/previous-versions.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { inTerminal, mayRun, say, toSee } from "#health/text.ts";
import type { HasClocks, WritesDocument } from "#node/member/member-roles.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { localTimeText } from "#process/time-zone.ts";
import { entryType, type SnapshotFiles, type SnapshotList, type SnapshotRow } from "./contract.ts";
import { runFileTask } from "./file-task.ts";
import { dropStoppedHolds, holdsOn, isRunning, type KnowsHolds } from "./holds.ts";
import { forgetHeldSnapshot } from "./mass-changes/holding.ts";
import { manualSnapshotName, originOf } from "./names.ts";
import { skipCurrentSlot } from "./scheduling/policies.ts";
import { futureSnapshots, scheduledTime } from "./scheduling/retention.ts";
import { findPolicy, policyRow } from "./scheduling/stored-policies.ts";
import { type KnowsPools, spaceDelayOf } from "./source-pools.ts";
import { clientTime, type ReachesSources, resolveSource, type SnapshotNode, type Source } from "./sources.ts";
import { snapshotStore } from "./store.ts";
import { type Target, targetText, targetTitle } from "./target.ts";

const delayTimeoutMs = 2_000;

export async function listSnapshots(
  cluster: KnowsPools,
  ceph: Pick<CephCommands, "placementGroups">,
  target: Target,
  signal: AbortSignal,
): Promise<SnapshotList> {
  const source = await resolveSource(cluster, target, signal);
  const stored = await snapshotStore(cluster.deps.cephNode, source).list(signal);
  const { services } = cluster.document.view();
  const held = heldSnapshots(services, target);
  // The groups' states come from the manager, which must not delay the list.
  const brief = AbortSignal.any([signal, AbortSignal.timeout(delayTimeoutMs)]);
  return {
    // Any error: the list is needed most while Ceph is unwell, and promises no space.
    ...(await spaceDelayOf(cluster, ceph, [source], brief).catch(() => ({}))),
    target: targetText(source.target),
    policy: policyRow(services, findPolicy(services, target)),
    snapshots: stored.toReversed().map(({ name, createdAt }) => ({
      name,
      created_at: createdAt,
      origin: originOf(name),
      ...(held.includes(name) && { held: true }),
    })),
  };
}

/** Returns the names of all snapshots. Throws NOT_FOUND if `name` is not among them. */
export async function requireSnapshot(
  node: SnapshotNode,
  source: Source,
  name: string,
  signal: AbortSignal,
): Promise<string[]> {
  const names = await snapshotStore(node, source).names(signal);
  if (names.includes(name)) return names;
  throw new MicrocephError("NOT_FOUND", `${targetTitle(source.target)} has no snapshot ${name}`, {
    hint: toSee("its snapshots", "listSnapshots", { name: targetText(source.target) }),
  });
}

/** Throws NOT_FOUND, NAME_TAKEN, SNAPSHOT_LIMIT. */
export async function createSnapshot(
  cluster: ReachesSources & HasClocks,
  target: Target,
  requestedName: string | undefined,
  signal: AbortSignal,
): Promise<SnapshotRow> {
  const source = await resolveSource(cluster, target, signal);
  const store = snapshotStore(cluster.deps.cephNode, source);
  const taken = await store.names(signal);
  const name = requestedName ?? manualSnapshotName(localTimeText(cluster.deps.now()), taken);
  if (taken.includes(name)) {
    throw new MicrocephError("NAME_TAKEN", `${targetTitle(target)} already has a snapshot ${name}`, {
      hint: "Choose another name.",
    });
  }
  await store.create(name, signal);
  await showAsPreviousVersion(cluster, source, signal);
  return { name, created_at: new Date(cluster.deps.now()).toISOString(), origin: "manual" };
}

/** If this fails, the SMB gateway's host finds the new snapshot within a minute. */
async function showAsPreviousVersion(
  cluster: ReachesSources,
  source: Source,
  signal: AbortSignal,
): Promise<void> {
  if (source.kind === "image") return;
  const shares = sharesOf(cluster.document.view().services).filter(
    ({ fs, name }) => fs === source.fs && (source.target.kind !== "share" || name === source.target.name),
  );
  await updatePreviousVersions(pathsOf(cluster), shares, signal).catch(() => undefined);
}

/** Returns the source of the removed snapshot. Throws NOT_FOUND, SNAPSHOT_IN_USE, DATA_LOSS_UNCONFIRMED. */
export async function removeSnapshot(
  cluster: ReachesSources & Pick<WritesDocument, "document"> & KnowsHolds & HasClocks,
  target: Target,
  { name, confirmed, force }: { readonly name: string; readonly confirmed: boolean; readonly force: boolean },
  signal: AbortSignal,
): Promise<Source> {
  const node = cluster.deps.cephNode;
  // This ends the incident of an incomplete restore, even if its target or its snapshot no longer exists.
  if (confirmed) dropStoppedHolds(cluster, target, ({ snapshots }) => snapshots.at(-1) === name);
  const source = await resolveSource(cluster, target, signal);
  const names = await requireSnapshot(node, source, name, signal);
  if (holdsOn(cluster, target).some((hold) => hold.snapshots.includes(name) && isRunning(cluster, hold))) {
    throw new MicrocephError("SNAPSHOT_IN_USE", `a running restore needs the snapshot ${name}`, {
      hint: say`wait until the restore has ended${inTerminal(say`. To see its progress, ${mayRun("showJobs")} on the member that runs the restore`)}`,
    });
  }
  if (originOf(name) === "backup" && !force) {
    throw new MicrocephError(
      "SNAPSHOT_IN_USE",
      `the snapshot ${name} belongs to a backup, and is removed when that backup ends`,
      {
        hint: "If no backup is running, add --force.",
      },
    );
  }
  if (!confirmed) {
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      `this would delete the data that exists only in the snapshot ${name} of ${targetTitle(target)}`,
    );
  }
  const time = scheduledTime(name);
  const future = futureSnapshots(names, cluster.deps.now());
  const isNewest =
    time !== undefined &&
    !future.includes(name) &&
    names.every((other) => future.includes(other) || (scheduledTime(other) ?? 0) <= time);
  if (isNewest) skipCurrentSlot(cluster, source.target);

  await snapshotStore(node, source).remove(name, signal);
  forgetHeldSnapshot(cluster, target, name);
  return source;
}

export const describedEntry = z.object({
  name: z.string(),
  type: entryType,
  bytes: z.number().nullable(),
  seconds: z.number(),
});
const listing = z.object({ entries: z.array(describedEntry), truncated: z.boolean() });

/** Throws NOT_FOUND, USAGE. */
export async function listFiles(
  cluster: ReachesSources,
  target: Target,
  { snapshot, path }: { readonly snapshot: string; readonly path: string },
  signal: AbortSignal,
): Promise<SnapshotFiles> {
  const source = await resolveSource(cluster, target, signal);
  if (source.kind === "image") {
    throw new MicrocephError("USAGE", "the files in an image cannot be listed", {
      hint: "Restore the snapshot to a new image, and mount that image.",
    });
  }
  const task = { action: "browse", snapshot, path } as const;
  const { entries, truncated } = listing.parse(
    await runFileTask(cluster.deps.cephNode, source, task, { signal }),
  );
  return {
    path,
    entries: entries.map(({ seconds, ...entry }) => ({ ...entry, modified_at: clientTime(seconds) })),
    truncated,
  };
}
