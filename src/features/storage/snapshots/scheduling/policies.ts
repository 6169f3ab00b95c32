import { isDeepStrictEqual } from "node:util";
import { type MaybeUnchanged, unchangedIf } from "#api/contract/outcome.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { ShareRef, ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { idOfShare, shareWithId } from "#features/storage/share-volumes/stored-shares.ts";
import { subvolumeSnapshots } from "#features/storage/share-volumes/subvolumes.ts";
import { toSee } from "#health/text.ts";
import type { HasClocks, WritesDocument, WritesLog } from "#node/member/member-roles.ts";
import type { RemovedStorage } from "#node/node-context.ts";
import type { PolicyRow } from "../contract.ts";
import { originOf } from "../names.ts";
import { recordOf, shareTarget, storedTarget } from "../share-targets.ts";
import { areSchedulesBlocked, type KnowsPools } from "../source-pools.ts";
import { cephOf, refuseReadOnlyCopy, resolveSource } from "../sources.ts";
import { identify } from "../storage-identity.ts";
import { snapshotStore } from "../store.ts";
import { poolOf, type Target, targetText, targetTitle } from "../target.ts";
import { enableSchedules, refuseForeignSchedule } from "./ceph-schedule.ts";
import { defaultKeep, timeMachineKeep } from "./default-keep.ts";
import { refuseLoss, refuseTooMany } from "./policy-checks.ts";
import { formatKeep, intervalOf, parseKeep } from "./retention.ts";
import {
  findPolicy,
  findProblem,
  type Policy,
  policiesOf,
  policyEntry,
  targetId,
} from "./stored-policies.ts";

// These functions only change the document. The leader's scheduler applies it to Ceph.

type Writer = Pick<WritesDocument, "document">;

function store(cluster: Writer, target: Target, policy: Omit<Policy, "target">): void {
  // A stored ID is never dropped, because a merge could combine its absence with another name.
  const { shareId } = findPolicy(cluster.document.view().services, target) ?? {};
  policyEntry.put(
    cluster.document,
    { ...policy, ...(shareId && { shareId }), ...recordOf(target) },
    targetId(target),
  );
}

/** Call this before a share's entry is removed, after which only the policy itself has the name. */
export function storeNameInPolicy(cluster: Writer, share: ShareRef): void {
  const target = shareTarget(share);
  const policy = findPolicy(cluster.document.view().services, target);
  if (policy !== undefined && policy.target !== targetText(target)) store(cluster, target, policy);
}

/** Throws NOT_FOUND, SNAPSHOT_LIMIT, DATA_LOSS_UNCONFIRMED, SNAPSHOT_SCHEDULE_CONFLICT, REPLICATION_CONFLICT. */
export async function setPolicy(
  cluster: Writer & KnowsPools & HasClocks,
  requested: Target,
  request: { readonly keep: string; readonly confirmed: boolean },
  signal: AbortSignal,
): Promise<PolicyRow & MaybeUnchanged> {
  const source = await resolveSource(cluster, requested, signal);
  const { target } = source;
  const keep = parseKeep(request.keep);
  if (source.kind === "files") refuseTooMany(cluster.document.view().services, source, keep);
  else await refuseReadOnlyCopy(cluster.deps.cephNode, source, signal);
  if (!request.confirmed) {
    const names = await snapshotStore(cluster.deps.cephNode, source).names(signal);
    refuseLoss(names, findPolicy(cluster.document.view().services, target), keep, cluster.deps.now());
  }
  // In a full cluster, the scheduler reports a conflict later.
  if (source.kind === "files" && !(await areSchedulesBlocked(cluster, source.fs, signal))) {
    const ceph = cephOf(cluster.deps.cephNode);
    await enableSchedules(ceph, source.fs, signal);
    await refuseForeignSchedule(ceph, source, signal);
  }
  const identity = await identify(cluster.deps.cephNode, target, signal);
  signal.throwIfAborted();

  const { services } = cluster.document.view();
  const before = findPolicy(services, target);
  const isRunning = before !== undefined && before.keep !== null;
  const fs = source.kind === "files" ? source.fs : null;
  // A new policy takes its first snapshot at once.
  const notBefore = isRunning ? before.notBefore : 0;
  store(cluster, target, { fs, keep: formatKeep(keep), notBefore, ...(identity && { identity }) });
  const problem = (isRunning && findProblem(services, target)?.reason) || null;
  const isSame = isRunning && isDeepStrictEqual(findPolicy(cluster.document.view().services, target), before);
  return {
    target: targetText(target),
    keep: formatKeep(keep),
    every: intervalOf(keep),
    problem,
    ...unchangedIf(isSame),
  };
}

/** Returns false if the target has no policy. */
export function endPolicy(cluster: Writer, target: Target): boolean {
  const policy = findPolicy(cluster.document.view().services, target);
  if (policy === undefined || policy.keep === null) return false;
  store(cluster, target, { ...policy, keep: null });
  return true;
}

/** Ends the policies of everything that was in a removed pool or file system. */
export function endPoliciesOn(cluster: Writer, { kind, name, poolIds }: RemovedStorage): void {
  for (const policy of policiesOf(cluster.document.view().services)) {
    const target = storedTarget(cluster.document.view().services, policy);
    const isInside = kind === "fs" ? policy.fs === name : target.kind === "image" && poolOf(target) === name;
    // After a rename, the policy has the former name until the leader moves it.
    if (isInside || poolIds.some((id) => id === policy.identity?.pool)) endPolicy(cluster, target);
  }
}

/** Throws NOT_FOUND. */
export function removePolicy(cluster: Writer, target: Target): void {
  if (endPolicy(cluster, target)) return;
  throw new MicrocephError("NOT_FOUND", `${targetTitle(target)} has no snapshot policy`, {
    hint: toSee("the policies", "open", { words: ["snapshot", "policy", "list"] }),
  });
}

/** Keeps the leader from taking the current slot's snapshot again after a user has removed it. */
export function skipCurrentSlot(cluster: Writer & HasClocks, target: Target): void {
  const policy = findPolicy(cluster.document.view().services, target);
  if (policy?.keep) store(cluster, target, { ...policy, notBefore: cluster.deps.now() });
}

/**
 * Restarts the manager with the module for schedules, before a new share begins to depend on the manager. A failure does
 * not prevent the share, because the scheduler tries again and reports it.
 */
export async function prepareSchedules(
  cluster: WritesLog,
  ceph: Pick<CephCommands, "run">,
  fs: string,
  signal: AbortSignal,
): Promise<void> {
  await enableSchedules(ceph, fs, signal).catch((error: unknown) => {
    signal.throwIfAborted();
    cluster.deps.log.warn(
      { error: messageOf(error) },
      "could not enable the manager's module for snapshot schedules",
    );
  });
}

/**
 * Gives a share that is about to be stored the default policy. Files that a removed share has left keep their policy. If
 * they have scheduled snapshots but no policy, they get none, because it would prune snapshots that the user has kept.
 */
export async function setDefaultPolicy(
  cluster: Writer & HasClocks,
  ceph: Pick<CephCommands, "run">,
  share: Pick<ShareSettings, "name" | "id" | "fs" | "timeMachine">,
  signal: AbortSignal,
): Promise<void> {
  const target = shareTarget(share);
  const names = await subvolumeSnapshots(ceph, share, signal);
  const { services } = cluster.document.view();
  const policy = findPolicy(services, target);
  if (shareWithId(services, idOfShare(share)) !== undefined || (policy?.keep && policy.fs === share.fs))
    return;
  if (names.some((name) => originOf(name) === "scheduled")) return;
  const keep = share.timeMachine ? timeMachineKeep : defaultKeep;
  store(cluster, target, { fs: share.fs, keep, notBefore: cluster.deps.now() });
}
