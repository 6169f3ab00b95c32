// Checks many shares at once. Only the check of an unchanged share ends here, and it changes nothing but the share's record.

import { hash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import { heldSnapshots, provisionalHoldEntry } from "#features/storage/share-volumes/change-holds.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { idOfShare, shareWithId } from "#features/storage/share-volumes/stored-shares.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { snapshotOwnerOf } from "../scheduling/stored-policies.ts";
import type { ChecksShares } from "./change-check.ts";
import { changesOf } from "./holding.ts";
import { type Check, continuedTrend, decode, encode, sampleKey, samplePrefix } from "./stored-checks.ts";
import { judge } from "./trend.ts";

const taskTimeoutMs = 300_000;
const keyTimeoutMs = 60_000;

interface Candidate {
  readonly share: Share;
  readonly stored: string | undefined;
  readonly last: Check | undefined;
}

const noSample: Check["sample"] = { files: [], total: 0, bytes: 0 };

/** A check may have to change or end a hold. */
function hasHolds(cluster: ChecksShares, share: Share): boolean {
  const { services } = cluster.document.view();
  return (
    provisionalHoldEntry.get(services, idOfShare(share)) !== undefined ||
    changesOf(cluster, share).length > 0 ||
    heldSnapshots(services, snapshotOwnerOf(services, share)).length > 0
  );
}

/** Null if the record is damaged, which the share's own check reports. */
function candidate(share: Share, stored: string | undefined): Candidate | null {
  try {
    return { share, stored, last: decode(stored, share) };
  } catch (error) {
    if (error instanceof Error && "errno" in error) return null;
    throw error;
  }
}

async function untouchedIn(
  cluster: ChecksShares,
  fs: string,
  candidates: readonly Candidate[],
  signal: AbortSignal,
): Promise<Candidate[]> {
  const shares = candidates.map(({ share, last }) => ({
    root: share.path,
    previous: last?.sample ?? noSample,
    sampledAt: (last?.at ?? 0) / 1000,
  }));
  const roots = new Set<unknown>();
  const task = {
    name: "shares.unchanged:find",
    request: { fs, bin: recycleBinName, shares },
    launcher: ["--pdeathsig", "TERM"],
    onProgress: (root: unknown) => void roots.add(root),
  };
  await runAsAdmin(pathsOf(cluster), task, { deadlineMs: taskTimeoutMs, signal }).catch((error: unknown) => {
    // The remaining shares get their own checks, which record their failures.
    if (!isMicrocephError(error) || signal.aborted) throw error;
  });
  return candidates.filter(({ share }) => roots.has(share.path));
}

/** The record after a check that has found no loss; null if earlier losses still make the share suspect. */
function renewed({ share, last }: Candidate, now: number): Check | null {
  const sample = last?.sample ?? noSample;
  const comparison = { sampledAt: last?.at ?? now, now, sampled: sample.files, lost: [] };
  const { trend, change } = judge(continuedTrend(last, false), comparison);
  return change === null ? { path: share.path, at: now, sample, trend, wasDamaged: false } : null;
}

/**
 * Does the work of `checkForMassChange` for the shares that have not changed, with one task for each file system, and
 * returns their IDs. The caller must check each of the other shares.
 */
export async function checkUnchangedShares(
  cluster: ChecksShares,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<Set<string>> {
  const call = { deadlineMs: keyTimeoutMs, signal };
  const records = await commandsOf(cluster).secrets(samplePrefix, call);
  const now = cluster.deps.now();
  const checked = new Set<string>();
  const candidates: Candidate[] = [];
  const idOf = new Map<string, string>();
  for (const id of ids) {
    // Hundreds of records would otherwise hold up the heartbeats.
    await nextTurn();
    const share = shareWithId(cluster.document.view().services, id);
    if (share === undefined || hasHolds(cluster, share)) continue;
    const key = sampleKey(idOfShare(share));
    idOf.set(key, id);
    const isExempt = share.timeMachine || share.expectsMassChanges;
    if (isExempt && !records.has(key)) checked.add(id);
    const one = isExempt ? null : candidate(share, records.get(key));
    if (one !== null) candidates.push(one);
  }
  const byFileSystem = [...Map.groupBy(candidates, ({ share }) => share.fs)];
  const untouched = await Promise.all(
    byFileSystem.map(([fs, some]) => untouchedIn(cluster, fs, some, signal)),
  );
  const entries = [];
  for (const one of untouched.flat()) {
    await nextTurn();
    const check = renewed(one, now);
    if (check === null) continue;
    // Another check may finish meanwhile, perhaps at the end of a restore. Its record then stays.
    const previous = one.stored === undefined ? null : hash("sha256", one.stored);
    entries.push({ key: sampleKey(idOfShare(one.share)), previous, value: encode(check) });
  }
  if (entries.length === 0) return checked;
  const task = { name: "ceph.key_store:replace", request: { entries } };
  const written = z.array(z.string()).parse(await runAsAdmin(pathsOf(cluster), task, call));
  return checked.union(new Set(written.flatMap((key) => idOf.get(key) ?? [])));
}
