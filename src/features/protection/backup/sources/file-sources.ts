import { basename, dirname, join } from "node:path/posix";
import { mountedCommand, mountPoint, mountsWithKernel } from "#ceph/command/cephfs-mount.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { namespaceOf } from "#features/access/connect/folder-namespace.ts";
import { type ClientRecord, clientRecords } from "#features/access/connect/records.ts";
import { reachesAllOf } from "#features/access/connect/share-access.ts";
import {
  checkServable,
  refuseOtherShare,
  requireFormatFor,
  withOwnId,
} from "#features/access/shares/checks.ts";
import { createShareJob } from "#features/access/shares/create-share-job.ts";
import { refuseExposure } from "#features/access/shares/guards.ts";
import { ensureFileSystem } from "#features/access/shares/jobs.ts";
import { accountsOf } from "#features/access/users/accounts.ts";
import { erasurePoolOf } from "#features/storage/file-systems/erasure-data.ts";
import { reserveForShares } from "#features/storage/file-systems/reservation.ts";
import { shareName } from "#features/storage/share-volumes/names.ts";
import { hasOneOwner, writerOf } from "#features/storage/share-volumes/rights.ts";
import { type Share, shareSettings } from "#features/storage/share-volumes/share-schema.ts";
import {
  findShare,
  freeId,
  idOfShare,
  isIdInUse,
  sharesOf,
  withId,
} from "#features/storage/share-volumes/stored-shares.ts";
import { ensureSubvolume, readSubvolume } from "#features/storage/share-volumes/subvolumes.ts";
import { writableBytes } from "#features/storage/snapshots/restoring/restore-space.ts";
import {
  cephOf,
  type FileSource,
  fileSystemSource,
  filesIn,
  type SnapshotNode,
  shareSource,
} from "#features/storage/snapshots/sources.ts";
import { snapshotStore } from "#features/storage/snapshots/store.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { CephWork } from "#node/define-job.ts";
import type { DefinitionOf } from "../catalog.ts";
import { accessDifferences, withFormerReaders } from "../restoring/changed-groups.ts";
import { type BackedUpUsers, laterUsers, withoutGrantsTo } from "../restoring/later-users.ts";
import { trackingPartialCopy } from "../restoring/partial-copies.ts";
import { recordedId } from "../restoring/restore-damage.ts";
import { type Destination, restoreFiles, sharesIn } from "../restoring/restore-files.ts";
import { refuseUnchosenKeys, shareAccessText } from "../restoring/restored-access.ts";
import type { Outcome, Restoring } from "../restoring/restoring.ts";
import { widerShareError } from "../restoring/wider-share.ts";
import { withFileSizes } from "../saving/checksums.ts";
import type { BackupSource, Saved, Saving } from "../saving/make-backup.ts";
import { saveDirectory } from "../saving/save-directory.ts";
import { guardAgainstDeletedPools } from "./deleted-pools.ts";
import { shareNameIn, shareOfCopy } from "./identity.ts";
import { type SnapshotOwner, withSnapshot } from "./source-snapshot.ts";
import { unlessStalled } from "./stalled-files.ts";

const stagingPrefix = ".microceph-restore-";

/** restic's patterns treat these characters as syntax. */
function literalPattern(path: string): string {
  return path.replace(/[\\*?[]/g, "\\$&");
}

function saveFiles(
  node: SnapshotNode,
  files: FileSource,
  excluded: readonly string[],
  owner: SnapshotOwner,
): BackupSource["save"] {
  const mounted = mountPoint(node.deps.paths);
  const path = `/${basename(mounted)}`;
  const patterns = [...excluded.map(literalPattern), `${stagingPrefix}*`];
  const options = [
    ...patterns.map((one) => `--exclude=${literalPattern(mounted)}/${one}`),
    // The backup's own mount shows the creation time as the access time.
    ...(mountsWithKernel() ? [] : ["--with-atime"]),
  ];
  const save = (saving: Saving, pools: string[] | null): Promise<Saved> =>
    withSnapshot(snapshotStore(node, files), owner, (snapshot) =>
      unlessStalled({ ceph: cephOf(node), fs: files.fs }, saving, (onMessage, signal) =>
        saveDirectory(
          { ...saving, onMessage },
          {
            signal,
            directory: mounted,
            root: path,
            // Naming the directory itself also stores its owner and attributes, and works if it is empty.
            arguments: [...options, `..${path}`],
            excluded,
            shares: sharesIn(files.target),
            pools,
            mount: (command) =>
              mountedCommand(
                node,
                { ...filesIn(files, snapshot), access: "read", forBackup: true },
                command,
                owner.signal,
              ),
          },
        ),
      ),
    );
  return (saving) => {
    const records = dirname(saving.repository.workDirectory);
    const directory = { ceph: cephOf(node), fs: files.fs, root: files.root, records, signal: owner.signal };
    return guardAgainstDeletedPools(directory, (pools) => save(saving, pools));
  };
}

export function shareBackup(node: SnapshotNode, share: Share, owner: SnapshotOwner): BackupSource {
  return withFileSizes({
    source: `share:${share.name}`,
    sourceId: share.path,
    createdAt: share.createdAt,
    definition: { kind: "share", settings: shareSettings.parse(share) },
    save: saveFiles(node, shareSource(share), [], owner),
  });
}

function confinedFoldersOf(fs: string, clients: readonly ClientRecord[]): string[] {
  return [...new Set(clients.flatMap((one) => (one.confined && one.fs === fs ? (one.folder ?? []) : [])))];
}

/** The files of a file system, except those of its shares, which are sources of their own. */
export function fileSystemBackup(
  node: SnapshotNode,
  name: string,
  shares: readonly Share[],
  clients: readonly ClientRecord[],
  owner: SnapshotOwner,
): BackupSource {
  const excluded = shares.filter(({ fs }) => fs === name).map(({ path }) => dirname(path).slice(1));
  const confinedFolders = confinedFoldersOf(name, clients);
  return withFileSizes({
    source: `fs:${name}`,
    definition: { kind: "fs", name, ...(confinedFolders.length > 0 && { confinedFolders }) },
    // The manager is deleting what is in `_deleting`.
    save: saveFiles(node, fileSystemSource(name), [...excluded, "volumes/_deleting"], owner),
  });
}

interface RestoreOptions extends Pick<Destination, "refusal"> {
  readonly confinedFolders?: readonly string[];
  readonly hasNewWriter?: boolean;
}

/** @param isServed whether the directory is in use, as opposed to one that an interrupted restore may have filled */
async function restoreInto(
  files: FileSource,
  restoring: Restoring,
  isServed: boolean,
  { confinedFolders = [], hasNewWriter, refusal }: RestoreOptions,
): Promise<string | null> {
  const { work, isNamed, newName, path } = restoring;
  const destination: Destination = {
    mayCopy: path !== undefined || (isNamed && isServed && newName === undefined),
    refusal,
    target: files.target,
    naming: files.naming,
    newOwner: hasNewWriter ? files.owner : undefined,
    pendingBinSeconds: files.pendingBinSeconds,
    writable: await writableBytes(work.daemon, work.signal),
    namespaces: Object.fromEntries(confinedFolders.map((folder) => [folder, namespaceOf(folder)])),
    mount: (argv) =>
      mountedCommand(
        work.cluster.deps.cephNode,
        { ...filesIn(files, null), access: files.target.kind === "fs" ? "layout" : "write" },
        argv,
        work.signal,
      ),
  };
  const staging = join(files.root, files.live, `${stagingPrefix}${recordedId(restoring)}`);
  const place = { source: restoring.entry.source, fs: files.fs, path: staging };
  return trackingPartialCopy(work.cluster, place, () => restoreFiles(restoring, destination));
}

const inside = (source: string, directory: string): string =>
  directory === "" ? source : `${source}/${directory}`;

/** @param shares the shares in the backup, which may be restored later */
export async function restoreFileSystem(
  definition: DefinitionOf<"fs">,
  restoring: Restoring,
  shares: readonly Pick<Share, "fs">[],
): Promise<Outcome> {
  const name = restoring.newName ?? definition.name;
  await ensureFileSystem(name, restoring.work);
  const { ceph, signal } = restoring.work;
  if (shares.some(({ fs }) => fs === name)) await reserveForShares(ceph, name, { signal });
  const connected = confinedFoldersOf(name, clientRecords(restoring.work.cluster));
  const confinedFolders = [...(definition.confinedFolders ?? []), ...connected];
  const directory = await restoreInto(fileSystemSource(name), restoring, true, { confinedFolders });
  return directory === null
    ? { skipped: `the file system ${name} already has files`, exists: true }
    : { to: inside(`fs:${name}`, directory) };
}

/** A share that is created again is served only once it has all its files, so that no client takes it for empty. */
export async function restoreShare(
  definition: DefinitionOf<"share">,
  restoring: Restoring,
  users: BackedUpUsers,
): Promise<Outcome> {
  const { work, newName, resumed, remember, announce } = restoring;
  const services = () => work.cluster.document.view().services;
  const wanted = shareName.parse(newName ?? shareNameIn(restoring.entry));
  const existing =
    newName === undefined ? shareOfCopy(services(), restoring.entry) : findShare(services(), wanted);
  const name = existing?.name ?? wanted;
  // A share that is created again keeps its ID if it can, because its home user, holds and mirror refer to that.
  const formerId = idOfShare(definition.settings);
  const isTaken = (id: string): boolean => isIdInUse(services(), id);
  const newId = newName === undefined && !isTaken(formerId) ? formerId : freeId(name, isTaken);
  // An interrupted creation may have recorded the share without starting its gateways.
  const isServed = existing !== undefined && !resumed.createsShare;
  // The lists also keep the users that do not exist, because those may be restored later.
  let settings = withId({ ...definition.settings, name }, existing ? idOfShare(existing) : newId);
  const reaching = () => clientRecords(work.cluster).filter((client) => reachesAllOf(client, settings.fs));
  if (existing === undefined) {
    requireFormatFor(settings, work.cluster);
    refuseExposure(services(), settings);
    if (!sharesOf(services()).some(({ fs }) => fs === settings.fs)) refuseUnchosenKeys(settings, reaching());
    await ensureFileSystem(settings.fs, work);
    settings = await withOwnId(settings, work);
  }
  const { at, bytes } = restoring.entry;
  const isOtherShare =
    isServed && (idOfShare(existing) !== formerId || Date.parse(existing.createdAt) > Date.parse(at));
  const refusal =
    isOtherShare && bytes > 0 ? widerShareError(settings, existing, accountsOf(services())) : undefined;
  const location = existing ?? { ...settings, path: await subvolumePath(settings, work) };
  const hasNewWriter =
    writerOf(location) !== writerOf(settings) || hasOneOwner(location) !== hasOneOwner(settings);
  const directory = await restoreInto(shareSource(location), restoring, isServed, { hasNewWriter, refusal });
  if (directory === null && (isServed || newName !== undefined))
    return { skipped: `the share ${name} already has files`, exists: true };
  const accounts = accountsOf(services());
  const later = laterUsers(restoring.entry.at, accounts, users);
  const former = users.accounts.filter((one) => !later.some((other) => other.name === one.name));
  const compared = { former, present: accounts };
  if (isServed) remember({ notes: accessDifferences(settings, existing, compared) });
  else {
    const restricted = withFormerReaders(settings, { ...compared, former: users.accounts });
    const { settings: served, notes } = withoutGrantsTo(later, restricted.settings);
    refuseOtherShare(work.cluster, served);
    await checkServable(served, served, work).catch((error: unknown) => {
      if (!(error instanceof MicrocephError)) throw error;
      const text = `the files are restored, but the share cannot be served: ${error.message}`;
      throw new MicrocephError(error.code, text, { cause: error });
    });
    const access = shareAccessText(
      served,
      accounts.map((one) => one.name),
      reaching().map((one) => one.name),
    );
    const differences = accessDifferences(settings, served, compared).map((text) => `${text}.`);
    if (existing === undefined && directory !== null) differences.push(...erasureNotes(work, served));
    // This replaces any announcement about the directory's permissions, which no client has used yet.
    announce(`share:${name}`, [access, ...notes, ...restricted.notes, ...differences].join(" "));
    remember({ createsShare: true });
    const creation = { ...served, isRestored: true };
    await createShareJob.run(work.daemon, creation, { ...work, memory: null, remember() {} });
  }
  if (directory === null)
    return {
      skipped:
        "the share was created again, but nothing was restored, because its files were still in the cluster",
    };
  return { to: inside(`share:${name}`, directory) };
}

/** A backup does not record a share's layout, so a share that is created again gets the file system's default. */
export function erasureNotes({ cluster }: CephWork, { fs, name }: Pick<Share, "fs" | "name">): string[] {
  if (!cluster.cephView.maps.pools.some((pool) => pool.name.startsWith(`${erasurePoolOf(fs)}-`))) return [];
  return [
    `The share's own erasure coding, if it had any, was not restored. To erasure-code its new files, run \`microceph share set ${shellWord(name)} --erasure auto\`.`,
  ];
}

/** The quota is set only with the share, because the files may have exceeded it. */
async function subvolumePath(settings: DefinitionOf<"share">["settings"], work: CephWork): Promise<string> {
  const { ceph, signal } = work;
  const left = await readSubvolume(ceph, settings, { deadlineMs: 120_000, signal });
  return left?.path ?? ensureSubvolume(ceph, { ...settings, quotaBytes: null }, signal);
}
