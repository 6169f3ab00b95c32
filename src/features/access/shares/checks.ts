import { isDeepStrictEqual } from "node:util";
import type { Shape } from "#api/contract/shape.ts";
import { tolerate } from "#ceph/command/arguments.ts";
import { whileLoading } from "#ceph/command/while-refused.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { clientRecords } from "#features/access/connect/records.ts";
import { assertNfsPackages } from "#features/access/nfs/following.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { defaultNfsPort, isBehindVirtualIp, refuseVirtualPort } from "#features/access/nfs/spec.ts";
import { refuseHiddenClients } from "#features/access/nfs/stored-exports.ts";
import { checkSmbGateway, refuseReadOnlyGateway } from "#features/access/smb/configure.ts";
import { smbKind } from "#features/access/smb/kind.ts";
import { accountsOf } from "#features/access/users/accounts.ts";
import { accountNamed, requireGroup } from "#features/access/users/users.ts";
import { fileSystemsOf, readFileSystems } from "#features/storage/file-systems/file-systems.ts";
import { afterBinGrace } from "#features/storage/share-volumes/bin-lifetime.ts";
import { clientListsOf } from "#features/storage/share-volumes/client-lists.ts";
import {
  type FindsKeptFiles,
  hasName,
  idForNewShare,
  type KeptFiles,
  keptFilesIn,
} from "#features/storage/share-volumes/kept-files.ts";
import { sendingSite } from "#features/storage/share-volumes/received-copy.ts";
import { effectOnFiles, isGroup, writerOf } from "#features/storage/share-volumes/rights.ts";
import {
  type Share,
  type ShareRef,
  type ShareSettings,
  shareSettings,
} from "#features/storage/share-volumes/share-schema.ts";
import {
  findShare,
  freeId,
  idOfShare,
  instanceOfShare,
  isIdInUse,
  isSameName,
  pseudoPathOf,
  refOf,
  shareEntry,
  sharesOf,
  shareWithId,
  withId,
} from "#features/storage/share-volumes/stored-shares.ts";
import {
  changeTimeoutMs,
  fileSystemsWithShares,
  type Located,
  readSubvolume,
  recordedName,
  subvolumeIdentity,
  subvolumeNames,
  subvolumeSnapshots,
} from "#features/storage/share-volumes/subvolumes.ts";
import { refuseSnapshotsInUse } from "#features/storage/snapshots/share-guard.ts";
import { mayRun, mention, run, say, toSee, withCommand, worded } from "#health/text.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { Call } from "#node/call.ts";
import { formatOf, requireFormat } from "#node/member/formats/member-format.ts";
import { daemonLimit } from "#node/member/leading/voter-control.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { specOf, virtualIpOf } from "#node/services/placed-report.ts";
import { formatFor } from "#version/formats.ts";
import { chooseFileSystem } from "./choose-file-system.ts";
import type { CreateShareRequest, removeShareRequest, SetShareRequest } from "./contract.ts";
import { formerBinSeconds } from "./former-bins.ts";
import { refuseConflictingExports, refuseExposure } from "./guards.ts";
import type { ShareRemoval } from "./jobs.ts";
import { changedSettings, newSettings } from "./settings.ts";
import { planShareErasure } from "./share-erasure.ts";

// Everything that can refuse a request about a share, before anything is changed.

const callTimeoutMs = 20_000;
/** A home folder for each of the most users that a cluster can have, and as many other shares. */
const maxShares = 1_000;

type Request = Pick<Call, "cluster" | "ceph" | "signal">;

/** Throws NOT_FOUND. */
export function shareNamed(cluster: ReadsDocument, name: string, instance?: string): Share {
  const share = findShare(cluster.document.view().services, name);
  if (share === undefined) throw noSuchShare(name);
  if (instance === undefined || instance === instanceOfShare(share)) return share;
  throw new MicrocephError(
    "SHARE_CHANGED",
    `nothing was changed, because ${name} is now the name of another share`,
    {
      hint: "Check what that share contains, and then begin again.",
      data: { name },
    },
  );
}

/** The share that a job was started for, under its present name. Throws NOT_FOUND. */
export function shareOfJob(
  cluster: ReadsDocument,
  { name, id }: { readonly name: string; readonly id?: string | undefined },
): Share {
  const share = shareWithId(cluster.document.view().services, id ?? idOfShare({ name }));
  if (share !== undefined) return share;
  throw noSuchShare(name);
}

function keptFilesFinder({ cluster, ceph, signal }: Request): FindsKeptFiles {
  return { ceph, signal, paths: pathsOf(cluster), services: () => cluster.document.view().services };
}

/** In all file systems. */
export async function allKeptFiles(call: Request): Promise<KeptFiles[]> {
  const kept: KeptFiles[] = [];
  for (const fs of await fileSystemNames(call)) kept.push(...(await keptFilesIn(fs, keptFilesFinder(call))));
  return kept;
}

/** Gives a share that is to be created the ID under which it has its files. Throws MEMBERS_NOT_UPGRADED. */
export async function withOwnId(settings: ShareSettings, call: Request): Promise<ShareSettings> {
  const finder = keptFilesFinder(call);
  const existing = (): Share | undefined => findShare(finder.services(), settings.name);
  const kept = existing() === undefined ? await keptFilesIn(settings.fs, finder) : [];
  const share = existing();
  const own = withId(settings, share ? idOfShare(share) : idForNewShare(settings, kept, finder.services()));
  if (own.id !== undefined)
    requireFormat(formatOf(call.cluster), formatFor.shareIds, "creating a share that was renamed");
  return own;
}

function noSuchShare(name: string): MicrocephError {
  return new MicrocephError("NOT_FOUND", `there is no share ${name}`, {
    hint: worded(
      say`to see the shares, ${run("open", { words: ["share", "list"] })}. With --removed, that command lists the removed shares whose files were kept`,
      toSee("the shares", "open", { words: ["share", "list"] }),
    ),
    data: { name },
  });
}

/** Throws NAME_TAKEN if a share with this name has other settings. The same request may be repeated to complete it. */
export function refuseOtherShare(cluster: ReadsDocument, settings: ShareSettings): void {
  const existing = findShare(cluster.document.view().services, settings.name);
  if (existing === undefined) return;
  const wanted = withId(settings, idOfShare(existing));
  if (isDeepStrictEqual(afterBinGrace(shareSettings.parse(existing)), afterBinGrace(wanted))) return;
  throw new MicrocephError("NAME_TAKEN", `the share ${existing.name} already exists with other settings`, {
    hint: say`change it${withCommand("open", { words: ["share", "set", existing.name] })}, or choose another name`,
    data: { name: existing.name },
    field: "name",
  });
}

/** Only a new share is refused. A cluster that has more shares keeps them, and a backup restores all of its shares. */
function refuseTooManyShares(services: DesiredServices): void {
  if (shareEntry.all(services).size < maxShares) return;
  throw new MicrocephError(
    "USAGE",
    `a cluster can have at most ${maxShares} shares, including home folders`,
    {
      hint: say`remove a share${withCommand("open", { words: ["share", "remove", "NAME"] })}`,
    },
  );
}

/** @returns the settings of the new share */
export async function checkCreation(request: CreateShareRequest, call: Request): Promise<ShareSettings> {
  const { services } = call.cluster.document.view();
  const existing = findShare(services, request.name);
  if (existing === undefined) refuseTooManyShares(services);
  const fs = request.fs ?? existing?.fs ?? (await defaultFileSystem(call));
  const chosen = newSettings(request, {
    fs,
    // The files of a failover may have been private at the other site.
    users: request.confirmed ? [] : accountsOf(services).map(({ name }) => name),
    existing,
    formerBinSeconds: formerBinSeconds(services, request.name, fs),
  });
  // The job may find kept files with this name under another ID.
  const id = existing ? idOfShare(existing) : freeId(chosen.name, (one) => isIdInUse(services, one));
  const settings = withId(chosen, id);
  refuseOtherShare(call.cluster, settings);
  for (const user of [...request.users, ...request.read_only_users, ...(request.denied_users ?? [])]) {
    if (user !== request.new_user?.name) requireUserOrGroup(call.cluster, user);
  }
  requireFormatFor(settings, call.cluster);
  await checkServable(settings, settings, call);
  if (findShare(services, request.name) === undefined) refuseExposure(services, settings);
  await requireConsent(settings, request, null, call);
  return settings;
}

/** Throws CONSENT_NEEDED with every consequence of a request, because one consent covers them all. */
async function requireConsent(
  { name, fs }: ShareSettings,
  { erasure, consent }: Pick<SetShareRequest, "erasure" | "consent">,
  effect: string | null,
  { cluster, signal }: Request,
): Promise<void> {
  const plan = erasure === undefined ? undefined : await planShareErasure(cluster, fs, erasure, signal);
  if (consent || (effect === null && plan === undefined)) return;
  const change = effect === null ? "erasure-code the new files" : "change the files";
  const consequences = [effect, plan?.consequence].filter(Boolean).join(" ");
  throw new MicrocephError("CONSENT_NEEDED", `this would ${change} of the share ${name}. ${consequences}`, {
    hint: "To accept that, run the command again with --yes. Nothing was changed.",
  });
}

export async function defaultFileSystem({ cluster, ceph, signal }: Request): Promise<string> {
  const { all, standby } = readFileSystems(
    await ceph.run(["fs", "dump"], { deadlineMs: callTimeoutMs, signal }),
  );
  const existing = all.map(({ name }) => name);
  const clients = clientRecords(cluster).filter(({ fs }) => fs !== null);
  const used = [...new Set(sharesOf(cluster.document.view().services).map(({ fs }) => fs))];
  // A share that is created again must find its files, although a key reaches them.
  const mayAvoidFiles = used.length === 0 && clients.length > 0;
  return chooseFileSystem({
    existing,
    withShares: mayAvoidFiles ? await fileSystemsWithShares(ceph, existing, [], signal) : used,
    clients,
    hasSpareMds: standby > 0 || all.length < Math.min(daemonLimit, cluster.journal.members().size),
  });
}

/** Whether another site mirrors the new share's directory to this site. Throws REPLICATION_CONFLICT unless that is confirmed. */
export async function checkFailover(
  settings: ShareSettings,
  isConfirmed: boolean,
  { cluster, ceph, signal }: Request,
): Promise<boolean> {
  const { name, fs } = settings;
  if (findShare(cluster.document.view().services, name) !== undefined) return false;
  if (!(await subvolumeNames(ceph, fs, signal)).includes(idOfShare(settings))) return false;
  const site = await sendingSite(pathsOf(cluster), settings, signal);
  if (site === null || isConfirmed) return site !== null;
  throw new MicrocephError(
    "REPLICATION_CONFLICT",
    `the share ${name} is mirrored from ${site}. Creating it at this site is a failover, which pauses that mirroring, so later changes at ${site} no longer arrive`,
    {
      // No button: the page cannot confirm a failover.
      hint: `To fail over, run \`microceph share create ${shellWord(name)} --fs ${fs} --yes-i-really-mean-it\`. The share's settings are not mirrored, so add --user or --read-only for each user who needs access to its files. Nothing was changed.`,
      data: { share: name, remote: site },
    },
  );
}

/**
 * Throws SHARE_EXPOSED if a new share would give every user or client the files of a removed share, which may have been private.
 * @param hasDefaultUsers whether the share lists its users only because they exist
 */
export async function refuseExposingRetainedFiles(
  settings: ShareSettings,
  hasDefaultUsers: boolean,
  { cluster, ceph, signal }: Request,
): Promise<void> {
  const { name, smb, nfs, allUsers } = settings;
  const isOpenByNfs = nfs && clientListsOf(settings).nfs.length === 0;
  const isOpen = isOpenByNfs || (smb && (allUsers || hasDefaultUsers));
  if (!isOpen || findShare(cluster.document.view().services, name) !== undefined) return;
  const read = () => readSubvolume(ceph, settings, { deadlineMs: changeTimeoutMs, signal });
  const kept = await whileLoading(read, signal);
  if (kept === null) return;
  // Users can open the deleted files in a snapshot as previous versions.
  if (kept.usedBytes === 0 && (await subvolumeSnapshots(ceph, settings, signal)).length === 0) return;
  const [who, restriction, opening] = isOpenByNfs
    ? ["client", "--nfs-client NETWORK", "--nfs-client '*'"]
    : ["user", "--user", "--all-users true"];
  throw new MicrocephError(
    "SHARE_EXPOSED",
    `the files of ${kept.usedBytes === null ? "another site's" : "an earlier"} share named ${name} still exist, and the new share would open them to every ${who}`,
    {
      hint: say`${worded(say`create the share with ${restriction}`, say`name the ${who}s of the share`)}, so that only the ${who}s that you specify have access. To allow every ${who} afterwards, ${worded(mayRun("offerShare", { name, options: opening }), say`change the share's settings`)}. Nothing was changed`,
      data: { share: name, exposed_to: who },
    },
  );
}

export async function checkChange(name: string, change: SetShareRequest, call: Request): Promise<void> {
  const before = shareNamed(call.cluster, name);
  const settings = changedSettings(before, change);
  for (const user of [...change.add_users, ...change.add_read_only_users])
    requireUserOrGroup(call.cluster, user);
  const listed = [...before.users, ...before.readOnlyUsers, ...(before.deniedUsers ?? [])];
  for (const user of [
    ...change.remove_users,
    ...(change.deny_users ?? []),
    ...(change.inherit_users ?? []),
  ]) {
    // Reject an unknown name. Otherwise a typing error would report success, and the intended user would keep access.
    if (!listed.includes(user)) requireUserOrGroup(call.cluster, user);
  }
  for (const user of change.remove_users) refuseAccessByGroup(user, settings, change, call.cluster);
  requireFormatFor(settings, call.cluster);
  const effect = effectOnFiles(
    { ...before, writer: writerOf(before) },
    { ...settings, writer: writerOf(settings) },
  );
  await requireConsent(before, change, effect, call);
  await checkServable(settings, change, call);
}

/** Throws USAGE if a group would still admit a removed user, unless the same change replaces the user with that group. */
function refuseAccessByGroup(
  user: string,
  settings: ShareSettings,
  change: SetShareRequest,
  cluster: ReadsDocument,
): void {
  const added = [...change.add_users, ...change.add_read_only_users];
  const listed = [...settings.users, ...settings.readOnlyUsers].filter((name) => !added.includes(name));
  const account = accountsOf(cluster.document.view().services).find(({ name }) => name === user);
  const group = account?.groups?.find((name) => listed.includes(`@${name}`));
  if (group === undefined || settings.deniedUsers?.includes(user)) return;
  throw new MicrocephError("USAGE", `${user} would still have access as a member of the group ${group}`, {
    hint: say`to shut the user out of this share, ${worded(mayRun("open", { words: ["share", "set", settings.name, "--deny", user] }), say`deny the user access`)}. Or remove the user from that group${withCommand("open", { words: ["user", "set", user, "--remove-group", group] })}`,
  });
}

function requireUserOrGroup(cluster: ReadsDocument, name: string): void {
  if (isGroup(name)) requireGroup(cluster, name.slice(1));
  else accountNamed(cluster, name);
}

/** Throws MEMBERS_NOT_UPGRADED. */
export function requireFormatFor(settings: ShareSettings, cluster: Call["cluster"]): void {
  if (settings.deniedUsers !== undefined)
    requireFormat(formatOf(cluster), formatFor.deniedUsers, "shutting a user out of a share");
}

/** The protocols whose gateways a request enables if necessary. Other changes leave a disabled gateway disabled. */
export type Enabled = Pick<SetShareRequest, "smb" | "nfs">;

export async function checkServable(
  settings: ShareSettings,
  enabled: Enabled,
  { cluster, signal }: Request,
): Promise<void> {
  refuseConflictingExports(cluster.document.view().services, settings);
  if (enabled.smb && specOf(cluster, smbKind) === null) await checkSmbGateway(cluster, {}, signal);
  if (enabled.smb && !findShare(cluster.document.view().services, settings.name)?.smb)
    await refuseReadOnlyGateway(cluster, signal);
  if (!settings.nfs) return;
  const virtualIp = virtualIpOf(cluster);
  if (isBehindVirtualIp(virtualIp))
    refuseHiddenClients([{ pseudo: pseudoPathOf(settings), clients: clientListsOf(settings).nfs }]);
  if (!enabled.nfs || specOf(cluster, nfsKind) !== null) return;
  if (!isBehindVirtualIp(virtualIp)) refuseVirtualPort(defaultNfsPort, virtualIp?.ports ?? []);
  await assertNfsPackages(cluster, { targets: [], follow_vip: true }, signal);
}

/** Throws NOT_FOUND, DATA_LOSS_UNCONFIRMED, SNAPSHOT_IN_USE. */
export async function checkRemoval(
  request: Shape<typeof removeShareRequest> & { readonly name: string },
  call: Request,
): Promise<ShareRemoval> {
  const { name, delete_files: deleteFiles, instance } = request;
  const mayBeRemoved = deleteFiles && instance === undefined;
  const share = mayBeRemoved
    ? findShare(call.cluster.document.view().services, name)
    : shareNamed(call.cluster, name, instance);
  const located = share ?? (await keptFilesNamed(name, call));
  if (deleteFiles && !request.confirmed) {
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      `this would delete all files of the share ${name}, and its snapshots`,
      {
        data: { name },
      },
    );
  }
  if (deleteFiles && share !== undefined)
    await refuseSnapshotsInUse(call.cluster, call.ceph, share, call.signal);
  const removal = { ...refOf(located), fs: located.fs, createdAt: share?.createdAt ?? null, deleteFiles };
  if (!deleteFiles) return removal;
  const options = { deadlineMs: callTimeoutMs, signal: call.signal };
  const subvolume = await subvolumeIdentity(call.ceph, removal, options);
  if (share !== undefined && subvolume !== null)
    refuseUnseenRename(share, await recordedName(call.ceph, share, options).catch(tolerate("ENOENT")));
  return { ...removal, subvolume };
}

/** A member whose document is out of date would delete a renamed share for its former name. Throws SHARE_CHANGED. */
function refuseUnseenRename({ name }: ShareRef, recorded: string | undefined): void {
  if (recorded === undefined || isSameName(recorded, name)) return;
  throw new MicrocephError(
    "SHARE_CHANGED",
    `the files of the share ${name} were not deleted, because another command has renamed that share to ${recorded}`,
    {
      hint: say`check the share's name${withCommand("open", { words: ["share", "list"] })}. If it remains ${name}, confirm that ${worded(say`with ${mention("open", { words: ["share", "rename", name, name] })}`, say`by renaming the share to another name and back`)}, and {run this command|try} again`,
      data: { name },
    },
  );
}

/** Where a removed share has left its files. Throws NOT_FOUND, USAGE. */
async function keptFilesNamed(name: string, call: Request): Promise<Located> {
  const named = (await allKeptFiles(call)).filter((one) => hasName(one, name));
  const [first] = named;
  if (first === undefined) throw noSuchShare(name);
  if (named.length === 1) return withId<Located>({ name, fs: first.fs }, first.id);
  const found = named.map(({ fs }) => fs);
  throw new MicrocephError(
    "USAGE",
    `several file systems (${found.join(" and ")}) contain files of a removed share named ${name}`,
    {
      hint: "Choose the file system by creating the share again with --fs. Then remove the share with --delete-files.",
    },
  );
}

export async function fileSystemNames({ ceph, signal }: Request): Promise<string[]> {
  return (await fileSystemsOf(ceph, { deadlineMs: callTimeoutMs, signal })).map(({ name }) => name);
}
