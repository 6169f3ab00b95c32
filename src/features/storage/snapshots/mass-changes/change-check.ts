// Checks a share for a mass change, before its snapshots or backups expire (docs/design/snapshots.md#mass-changes).

import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import { heldSnapshots, provisionalHoldEntry } from "#features/storage/share-volumes/change-holds.ts";
import { whoChanged } from "#features/storage/share-volumes/change-record.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { shareWithId } from "#features/storage/share-volumes/stored-shares.ts";
import type {
  CallsMembers,
  HasClocks,
  KnowsMembers,
  RunsCephCommands,
  WritesDocument,
} from "#node/member/member-roles.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { holdsOn } from "../holds.ts";
import { originOf } from "../names.ts";
import { scheduledTime } from "../scheduling/retention.ts";
import { snapshotOwnerOf } from "../scheduling/stored-policies.ts";
import { shareTarget } from "../share-targets.ts";
import { type ReachesSources, resolveSource } from "../sources.ts";
import { snapshotStore } from "../store.ts";
import {
  changesOf,
  continuedChange,
  extentOf,
  forgetHeldSnapshot,
  holdAt,
  holdProvisionally,
  recordChange,
  recordFailure,
} from "./holding.ts";
import {
  type Check,
  continuedTrend,
  decode,
  encode,
  sampledFile,
  sampleKey,
  sampleSchema,
} from "./stored-checks.ts";
import { judge } from "./trend.ts";

const sampleTimeoutMs = 240_000;
const keyTimeoutMs = 30_000;

const taskResult = z.object({
  sample: sampleSchema,
  lost: z.array(sampledFile),
  /** The recent snapshots, newest first, each with the fraction of the lost files that it lacks too. */
  snapshots: z
    .array(z.object({ name: z.string(), takenAt: z.number(), lostFraction: z.number() }))
    .default([]),
});

export type ChecksShares = ReachesSources &
  RunsCephCommands &
  Pick<WritesDocument, "document"> &
  HasClocks &
  KnowsMembers &
  CallsMembers;

async function compareWith(
  last: Check | undefined,
  cluster: ChecksShares,
  share: Share,
  snapshots: readonly string[],
  signal: AbortSignal,
): Promise<z.output<typeof taskResult>> {
  const { fs, path: root } = share;
  const task = {
    name: "shares.sample:run",
    request: {
      fs,
      root,
      bin: recycleBinName,
      snapshots: snapshots.filter((one) => originOf(one) !== "backup"),
      previous: last?.sample ?? null,
      sampledAt: (last?.at ?? 0) / 1000,
    },
    failure: "could not read a sample of the files",
    launcher: ["--pdeathsig", "TERM"],
  };
  const result = taskResult.parse(
    await runAsAdmin(pathsOf(cluster), task, { deadlineMs: sampleTimeoutMs, signal }),
  );
  const isRestored = (file: string): boolean =>
    holdsOn(cluster, shareTarget(share)).some(
      ({ inPlace, path }) =>
        inPlace && (path === "" || `${file}/`.toLowerCase().startsWith(`/${path}/`.toLowerCase())),
    );
  return { ...result, lost: result.lost.filter(({ path }) => !isRestored(path)) };
}

/**
 * Compares a share with its last sample, and records the holds that follow. Any member may call this at any time. If the
 * files cannot be read, the last checked state is held. If the function throws, the caller must let nothing expire.
 */
export async function checkForMassChange(
  cluster: ChecksShares,
  id: string,
  signal: AbortSignal,
): Promise<void> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: keyTimeoutMs, signal };
  const share = shareWithId(cluster.document.view().services, id);
  const stored = await ceph.secret(sampleKey(id), call);
  if (share === undefined || share.timeMachine || share.expectsMassChanges) {
    holdProvisionally(cluster, id, null);
    if (stored !== undefined) await ceph.removeSecret(sampleKey(id), call);
    return;
  }
  const owner = snapshotOwnerOf(cluster.document.view().services, share);
  const held = heldSnapshots(cluster.document.view().services, owner);
  const source = await resolveSource(cluster, owner, signal);
  const snapshots = await snapshotStore(cluster.deps.cephNode, source).names(signal);
  // Ceph's own commands ignore holds.
  for (const one of held) if (!snapshots.includes(one)) forgetHeldSnapshot(cluster, owner, one);
  const now = cluster.deps.now();
  const last = decode(stored, share);
  try {
    const { sample, lost, snapshots: recent } = await compareWith(last, cluster, share, snapshots, signal);
    // Another check has finished meanwhile, perhaps at the end of a restore.
    const isOvertaken = async (): Promise<boolean> => (await ceph.secret(sampleKey(id), call)) !== stored;
    if (await isOvertaken()) return await checkForMassChange(cluster, id, signal);
    const isDamaged = (): boolean =>
      changesOf(cluster, share).some(([, { restoredAt }]) => restoredAt === undefined);
    const checkedAt = last?.at ?? now;
    // A later snapshot that has all the lost files shows that the change began after that snapshot.
    const clean = recent
      .map((one) => ({ ...one, takenAt: scheduledTime(one.name) ?? one.takenAt }))
      .filter(({ lostFraction, takenAt }) => lostFraction === 0 && takenAt <= now);
    const sampledAt = Math.max(checkedAt, ...clean.map(({ takenAt }) => takenAt));
    const comparison = { sampledAt, now, sampled: last?.sample.files ?? [], lost };
    const { trend, change } = judge(continuedTrend(last, isDamaged()), comparison);
    const provisional = provisionalHoldEntry.get(cluster.document.view().services, id);
    const hold = change && holdAt(change.intactAt, share, owner, snapshots);
    if (change !== null && hold !== null) {
      const earlier = provisional?.before === hold.before ? provisional : undefined;
      // A manual snapshot can be newer than the last good scheduled one.
      hold.snapshot =
        clean.find(({ takenAt }) => takenAt === change.intactAt)?.name ?? earlier?.snapshot ?? hold.snapshot;
      // A sample cannot prove which snapshot is the newest clean one, so the other candidates are held too.
      const checked = holdAt(Math.min(change.intactAt, checkedAt), share, owner, snapshots).snapshot;
      const known = earlier?.alsoHeld?.slice(0, 2);
      const newest = [0, 1 / 2].map((most) => recent.find((one) => one.lostFraction <= most)?.name);
      const others = new Set([...(known ?? [checked]), ...newest]);
      hold.alsoHeld = [...others].flatMap((one) => (one && one !== hold.snapshot ? one : []));
    }
    if (hold !== null && change?.losses.length) {
      const extent = extentOf(cluster, hold, change);
      const changedBy = share.smb ? await whoChanged(cluster, pathsOf(cluster), extent, signal) : undefined;
      if (await isOvertaken()) return await checkForMassChange(cluster, id, signal);
      recordChange(cluster, hold, change, now, changedBy);
    }
    const isCovered = change !== null && continuedChange(cluster, share, change)?.[1].isHeld === true;
    // Only a further loss renews a provisional hold that the owner has released.
    const isReleased = lost.length === 0 && provisional === undefined;
    holdProvisionally(
      cluster,
      id,
      hold === null || isCovered || change?.losses.length || isReleased ? null : { ...hold, failure: null },
    );
    // The sample is replaced last, so that the next check finds the same change after a crash.
    const check: Check = { path: share.path, at: now, sample, trend, wasDamaged: isDamaged() };
    await ceph.setSecret(sampleKey(id), encode(check), call);
  } catch (error) {
    signal.throwIfAborted();
    recordFailure(cluster, holdAt(last?.at ?? now, share, owner, snapshots), messageOf(error), now);
  }
}
