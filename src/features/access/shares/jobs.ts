import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { unchangedIf } from "#api/contract/outcome.ts";
import type { Shape } from "#api/contract/shape.ts";
import { whileLoading } from "#ceph/command/while-refused.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { createExport } from "#features/access/nfs/nfs.ts";
import { isExportOf } from "#features/access/nfs/share-overlap.ts";
import { exportsOf, removeStoredExport } from "#features/access/nfs/stored-exports.ts";
import { untilApplied } from "#features/access/smb/applied.ts";
import { createUser } from "#features/access/users/creation.ts";
import { fileSystemRequest } from "#features/storage/file-systems/contract.ts";
import { allowLargeFiles } from "#features/storage/file-systems/file-size-limit.ts";
import { createFileSystem, fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { whileDisksSettle } from "#features/storage/pools/first-disks.ts";
import { binLifetimeOf, withBinLifetime } from "#features/storage/share-volumes/bin-lifetime.ts";
import { clientListsOf } from "#features/storage/share-volumes/client-lists.ts";
import { pauseReceiving } from "#features/storage/share-volumes/received-copy.ts";
import { repairFiles } from "#features/storage/share-volumes/repair.ts";
import { canWrite, hasOneOwner, squashOf } from "#features/storage/share-volumes/rights.ts";
import {
  type Share,
  type ShareSettings,
  share,
  shareSettings,
  storedShareId,
} from "#features/storage/share-volumes/share-schema.ts";
import {
  displacedShares,
  findShare,
  idOfShare,
  isSameName,
  pseudoPathOf,
  shareEntry,
  shareWithId,
  withId,
} from "#features/storage/share-volumes/stored-shares.ts";
import {
  changeTimeoutMs,
  deleteSubvolume,
  ensureSubvolume,
  readSubvolume,
  recordedName,
  recordName,
  setQuota,
  subvolumeIdentity,
} from "#features/storage/share-volumes/subvolumes.ts";
import { checkForMassChange } from "#features/storage/snapshots/mass-changes/change-check.ts";
import {
  forgetHeldSnapshot,
  keepProvisionalHold,
  storeNamesInHolds,
} from "#features/storage/snapshots/mass-changes/holding.ts";
import {
  endPolicy,
  prepareSchedules,
  setDefaultPolicy,
  storeNameInPolicy,
} from "#features/storage/snapshots/scheduling/policies.ts";
import { shareTarget } from "#features/storage/snapshots/share-targets.ts";
import { say, toSee } from "#health/text.ts";
import { type CephWork, defineJob, type Remembers } from "#node/define-job.ts";
import type { WritesDocument } from "#node/member/member-roles.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { waitUntil } from "#process/wait-until.ts";
import { requestRule } from "#state/document/grace-period.ts";
import {
  checkFailover,
  checkServable,
  type Enabled,
  refuseExposingRetainedFiles,
  refuseOtherShare,
  shareOfJob,
  withOwnId,
} from "./checks.ts";
import { type ShareChange, setShareRequest, shareEndpoints } from "./contract.ts";
import { formerBinEntry, rememberBin } from "./former-bins.ts";
import { enableGateways, enableVirtualIp, howServed } from "./gateways.ts";
import { refuseConflictingExports, refuseExposure } from "./guards.ts";
import { refuseOvertaken } from "./overtaken.ts";
import { changedWithGrace } from "./settings.ts";
import { applyShareErasure } from "./share-erasure.ts";

const callTimeoutMs = 30_000;
const mdsTimeoutMs = 180_000;
/** If a member dies before its removal of a share has reached the other members, clients go on using that share. */
const confirmationLifetimeMs = 15 * 60_000;

export const shareCreation = shareSettings.extend({
  /** Absent when a backup is restored, because its settings belong to the files. */
  checksKeptFiles: z.boolean().optional(),
  /** The share lists its users only because they exist, and so must not give them existing files. */
  hasDefaultUsers: z.boolean().optional(),
  isRestored: z.boolean().optional(),
  confirmsFailover: z.boolean().optional(),
  vip: z.string().optional(),
  erasure: z.string().optional(),
  /** The name of a user whom `prepareUser` has prepared. */
  newUser: z.string().optional(),
});

/**
 * Every step does nothing if its result exists, so a job can run again from the start.
 * @param enabled the protocols for which this function enables a gateway if the cluster has none
 */
export async function runCreation(
  request: Shape<typeof shareCreation>,
  work: CephWork,
  enabled: Enabled = request,
): Promise<ShareChange> {
  const { cluster, ceph, report, signal } = work;
  refuseOtherShare(cluster, shareSettings.parse(request));
  await ensureFileSystem(request.fs, work);
  // This restarts the manager. If the manager had just mounted the file system, its dead session would block it for a minute.
  report(11, "preparing the schedule for snapshots");
  await prepareSchedules(cluster, ceph, request.fs, signal);
  const settings = await withOwnId(shareSettings.parse(request), work);
  const isFailover = await checkFailover(settings, request.confirmsFailover === true, work);
  // The confirmation of a failover covers who gets access to the files.
  if (request.checksKeptFiles && !isFailover)
    await refuseExposingRetainedFiles(settings, request.hasDefaultUsers === true, work);
  if (enabled.smb || enabled.nfs) await enableVirtualIp(request.vip, enabled, work);
  // Only now is it known which members need the gateways' packages.
  if (request.vip !== undefined) await checkServable(settings, settings, work);
  report(15, "creating the share's directory");
  refuseRenamed(settings, cluster);
  if (isFailover) {
    refuseConflicts(settings, cluster);
    await pauseReceiving(pathsOf(cluster), settings, signal);
  }
  const path = await ensureSubvolume(ceph, settings, signal, request.isRestored);
  if (request.erasure !== undefined) await applyShareErasure({ ...settings, path }, request.erasure, work);
  const graced = await withGraceForRetainedBin(settings, work);
  await setDefaultPolicy(cluster, ceph, settings, signal);
  if (request.newUser !== undefined) {
    // The user is added after every check, so that a share that is refused leaves no user behind.
    refuseConflicts(settings, cluster);
    await createUser({ kind: "finish", name: request.newUser }, work);
  }
  // The steps above may have taken minutes.
  const existing = refuseConflicts(settings, cluster);
  const createdAt = existing?.createdAt ?? new Date().toISOString();
  return publish(share.parse({ ...(existing ?? graced), path, createdAt }), enabled, work);
}

/** A share that takes over existing files may also take over a recycle bin, in which nothing has expired so far. */
async function withGraceForRetainedBin(
  settings: ShareSettings,
  { cluster, ceph, signal }: CephWork,
): Promise<ShareSettings> {
  const seconds = settings.pendingRecycle?.rule ?? settings.recycleSeconds;
  if (seconds === undefined) return settings;
  const read = () => readSubvolume(ceph, settings, { deadlineMs: changeTimeoutMs, signal });
  if ((await whileLoading(read, signal))?.usedBytes === 0) return settings;
  return withBinLifetime(settings, requestRule(binLifetimeOf({}), seconds, cluster.deps.now(), Math.max));
}

/** Throws if the share conflicts with another share or an export. Returns the share if an earlier run has stored it. */
function refuseConflicts(settings: ShareSettings, cluster: CephWork["cluster"]): Share | undefined {
  refuseOtherShare(cluster, settings);
  refuseRenamed(settings, cluster);
  const { services } = cluster.document.view();
  refuseConflictingExports(services, settings);
  const existing = findShare(services, settings.name);
  if (existing === undefined) refuseExposure(services, settings);
  return existing;
}

/** Throws NAME_TAKEN if a rename has parted a new share's name from the ID that was chosen for it. */
function refuseRenamed(settings: ShareSettings, cluster: CephWork["cluster"]): void {
  const { services } = cluster.document.view();
  const { name } = settings;
  const other = shareWithId(services, idOfShare(settings)) ?? findShare(services, name);
  if (other === undefined || (isSameName(other.name, name) && idOfShare(other) === idOfShare(settings)))
    return;
  throw new MicrocephError(
    "NAME_TAKEN",
    `the share ${name} was not created, because a share was renamed to ${other.name} meanwhile`,
    {
      hint: say`${toSee("the shares", "open", { words: ["share", "list"] })}, and then {run the command|try} again if you still need the share`,
      data: { name },
    },
  );
}

export const setShareJob = defineJob({
  kind: "share.set",
  request: z.object({
    name: z.string(),
    change: setShareRequest,
    /** The share at the time of the request; absent in a job of an earlier version. */
    requestedOn: share.optional(),
  }),
  result: shareEndpoints.setShare.result,
  needs: "ceph",
  run: async ({ name, change, requestedOn }, work) => {
    const changed = (): Share => {
      const current = shareOfJob(work.cluster, requestedOn ?? { name });
      const result = changedWithGrace(current, change, work.cluster.deps.now());
      if (requestedOn !== undefined) refuseOvertaken(share.parse(requestedOn), current, result);
      return result;
    };
    if (change.quota_bytes !== undefined) await setQuota(work.ceph, changed(), work.signal);
    if (change.erasure !== undefined) await applyShareErasure(changed(), change.erasure, work);
    const before = share.parse(requestedOn ?? changed());
    // NFS clients that get their own user IDs need a directory in which everybody may create files.
    if (hasOneOwner(before) && !hasOneOwner(changed()))
      await ensureSubvolume(work.ceph, changed(), work.signal);
    const stored = changed();
    // A repeated request can complete an earlier one, which has stored the share but has failed to serve it.
    const servedBefore = howServed(work.cluster, stored);
    const result = await publish(stored, change, work);
    // The consent also completes a repair that has failed after an earlier command had stored the change.
    const isRepair = change.consent && (change.writer ?? change.squash) !== undefined && hasOneOwner(stored);
    if (isRepair) await repairFiles(stored, work);
    if (isRepair || change.erasure !== undefined || requestedOn === undefined) return result;
    const after = [share.parse(stored), howServed(work.cluster, stored)];
    return { ...result, ...unchangedIf(isDeepStrictEqual([before, servedBefore], after)) };
  },
});

const shareRemoval = z.object({
  name: z.string(),
  id: storedShareId.exactOptional(),
  fs: z.string(),
  /** Null if only the files of a removed share are left. */
  createdAt: z.string().nullable(),
  deleteFiles: z.boolean(),
  /** The `subvolumeIdentity` when the deletion was confirmed. A job without it deletes nothing. */
  subvolume: z.string().nullable().optional(),
});
export type ShareRemoval = Shape<typeof shareRemoval>;

const lastCheckTimeoutMs = 30_000;
const labelTimeoutMs = 10_000;
const removalMemory = z.object({ startedAt: z.number() });

export const removeShareJob = defineJob({
  kind: "share.remove",
  request: shareRemoval,
  result: shareEndpoints.removeShare.result,
  memory: removalMemory,
  needs: "ceph",
  run: runRemoval,
});

export async function runRemoval(
  removal: ShareRemoval,
  work: Omit<CephWork, "daemon"> & Remembers<z.infer<typeof removalMemory>>,
): Promise<ShareChange> {
  const { cluster, ceph, report, signal } = work;
  const { name } = removal;
  const startedAt = work.memory?.startedAt ?? cluster.deps.now();
  if (removal.deleteFiles) {
    work.remember({ startedAt });
    await refuseStaleDeletion(removal, startedAt, work);
  }
  await checkBeforeRemoval(removal, work);
  if (!removal.deleteFiles) await labelKeptFiles(removal, work);
  const existing = shareToRemove(cluster, removal);
  if (existing !== undefined) {
    settleNames(cluster);
    keepProvisionalHold(cluster, existing);
    storeNamesInHolds(cluster);
    storeNameInPolicy(cluster, existing);
    rememberBin(cluster.document, existing);
    removeExportOf(cluster, existing);
    shareEntry.remove(cluster.document, idOfShare(removal));
  }
  report(30, "disconnecting the share's clients");
  const applied = await untilApplied(cluster, signal);
  if (removal.deleteFiles) {
    await refuseStaleDeletion(removal, startedAt, work);
    shareToRemove(cluster, removal);
    report(60, "deleting the share's files and snapshots");
    endPolicy(cluster, shareTarget(removal));
    // A deletion that has begun is completed, however long it takes, unless a new share takes the files over.
    const confirm = (): Promise<void> => refuseStaleDeletion(removal, cluster.deps.now(), work);
    await deleteSubvolume(ceph, removal, confirm, signal);
    formerBinEntry.remove(cluster.document, idOfShare(removal));
    forgetHeldSnapshot(cluster, shareTarget(removal));
  }
  return { name, applied };
}

/** A share that has lost its name to another share must not get it back unasked when that name becomes free. */
export function settleNames({ document }: Pick<WritesDocument, "document">): void {
  for (const { share } of displacedShares(document.view().services))
    shareEntry.put(document, withId(share, idOfShare(share)));
}

/** Lets the kept files be listed by their name. A failure must not stop the removal, for example in a full cluster. */
async function labelKeptFiles(
  removal: ShareRemoval,
  { cluster, ceph, signal }: Pick<CephWork, "cluster" | "ceph" | "signal">,
): Promise<void> {
  const share = shareToRemove(cluster, removal);
  if (share === undefined) return;
  const call = { deadlineMs: labelTimeoutMs, signal };
  const label = async (): Promise<void> => {
    if (((await recordedName(ceph, share, call)) ?? idOfShare(share)) !== share.name)
      await recordName(ceph, share, call);
  };
  await label().catch((error: unknown) => {
    signal.throwIfAborted();
    cluster.deps.log.warn({ error: messageOf(error) }, "could not record the name of a share with its files");
  });
}

/** No later check could notice an attack. A failed check does not stop the removal, which may be meant to end the attack. */
async function checkBeforeRemoval(
  removal: ShareRemoval,
  { cluster, signal, report }: Pick<CephWork, "cluster" | "signal" | "report">,
): Promise<void> {
  report(10, "checking the share for a mass change of its files");
  // A deletion takes the snapshots with it, so the check then gets all the time that it may need.
  const deadline = removal.deleteFiles
    ? signal
    : AbortSignal.any([signal, AbortSignal.timeout(lastCheckTimeoutMs)]);
  await checkForMassChange(cluster, idOfShare(removal), deadline).catch((error: unknown) => {
    signal.throwIfAborted();
    cluster.deps.log.warn({ error: messageOf(error) }, "could not check a share before its removal");
  });
}

/** Throws DATA_LOSS_UNCONFIRMED. It asks Ceph, because this member's document may be out of date after a restart. */
async function refuseStaleDeletion(
  removal: ShareRemoval,
  startedAt: number,
  { cluster, ceph, signal }: Pick<CephWork, "cluster" | "ceph" | "signal">,
): Promise<void> {
  const read = () => subvolumeIdentity(ceph, removal, { deadlineMs: changeTimeoutMs, signal });
  const current = await whileLoading(read, signal);
  const isRecent = cluster.deps.now() - startedAt <= confirmationLifetimeMs;
  if (current === null || (current === removal.subvolume && isRecent)) return;
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `the files of the share ${removal.name} were not deleted, because the share might have been used or created again since the deletion was confirmed`,
    { hint: "If you still want to delete the files, run the command again.", data: { name: removal.name } },
  );
}

/**
 * Throws NAME_TAKEN if the share was created again after this removal had been requested, for example before a crash,
 * and SHARE_CHANGED if it was renamed.
 */
export function shareToRemove(
  cluster: Pick<WritesDocument, "document">,
  removal: ShareRemoval,
): Share | undefined {
  const { name, createdAt } = removal;
  const existing = shareWithId(cluster.document.view().services, idOfShare(removal));
  if (existing !== undefined && !isSameName(existing.name, name)) {
    throw new MicrocephError(
      "SHARE_CHANGED",
      `the share ${name} was not removed, because it has been renamed to ${existing.name}`,
      { data: { name: existing.name } },
    );
  }
  if (existing === undefined || existing.createdAt === createdAt) return existing;
  throw new MicrocephError(
    "NAME_TAKEN",
    `the share ${name} was created again while it was being removed, so the new share and its files are kept`,
    { hint: "To remove the new share, run the command again.", data: { name } },
  );
}

export async function ensureFileSystem(
  name: string,
  { cluster, ceph, report, signal }: CephWork,
): Promise<void> {
  const find = async () =>
    (await fileSystemsOf(ceph, { deadlineMs: callTimeoutMs, signal })).find((one) => one.name === name);
  if ((await find()) === undefined) {
    report(5, `creating the file system ${name}`);
    await whileDisksSettle(
      ceph,
      () => createFileSystem(cluster, fileSystemRequest.parse({ name }), signal),
      signal,
    );
  }
  await allowLargeFiles(ceph, name, { deadlineMs: callTimeoutMs, signal });
  report(10, `waiting for a metadata server to serve ${name}`);
  await waitUntil(`a metadata server to serve ${name}`, async () => (await find())?.active[0], {
    deadlineMs: mdsTimeoutMs,
    intervalMs: 500,
    signal,
  });
}

/** Stores a share, and enables the gateways that it needs. */
export async function publish(stored: Share, enabled: Enabled, work: CephWork): Promise<ShareChange> {
  const { cluster, signal } = work;
  // No export may outlive the setting that it belongs to.
  if (!stored.nfs) removeExportOf(cluster, stored);
  const isNew = findShare(cluster.document.view().services, stored.name) === undefined;
  shareEntry.put(cluster.document, stored);
  if (stored.nfs) {
    if (!isNew) await untilSmbYields(stored, work);
    const { fs, path } = stored;
    const clients = clientListsOf(stored).nfs;
    const access = {
      read_only: !canWrite(stored, "nfs"),
      squash: squashOf(stored),
      clients,
      update: true,
      ofShare: true,
    } as const;
    await createExport(cluster, { pseudo_path: pseudoPathOf(stored), fs, path, ...access }, signal);
  }
  await enableGateways(enabled, work);
  return { name: stored.name, applied: await untilApplied(cluster, signal) };
}

/** SMB clients must have given up their cached files before NFS clients may write. Throws NOT_READY. */
async function untilSmbYields(stored: Share, { cluster, signal }: CephWork): Promise<void> {
  const exports = exportsOf(cluster.document.view().services);
  const isWritable = exports.some((one) => isExportOf(stored, one) && !one.readOnly);
  if (isWritable || !stored.smb || !canWrite(stored, "nfs") || (await untilApplied(cluster, signal))) return;
  throw new MicrocephError(
    "NOT_READY",
    `NFS clients cannot write to the share ${stored.name} yet, because the SMB gateway has not confirmed the change`,
    { hint: "Run the command again when the SMB gateway answers." },
  );
}

export function removeExportOf(cluster: Pick<WritesDocument, "document">, stored: Share): void {
  const own = exportsOf(cluster.document.view().services).find((one) => isExportOf(stored, one));
  if (own !== undefined) removeStoredExport(cluster.document, own.pseudo);
}
