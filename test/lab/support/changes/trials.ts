// What test/long/page-changes*.test.ts do with each call of the page that changes something.
import type { OutcomeKind } from "#api/contract/outcome.ts";
import type { PageCall, PageChange, PageInput } from "#features/admin/page-server/page-calls.ts";

/** The objects that exist before the trials. They run twice: while `host` is on, and while it is off. */
export interface Scene {
  /** Makes the names of new objects differ between the two rounds. */
  readonly round: 1 | 2;
  /** The member that serves the shares, and has the disk `osd`, the backup target `nas` and the server `webhook`. */
  readonly host: string;
  readonly address: string;
  readonly osd: number;
  readonly webhook: string;
  /** The file system and a snapshot of the share `keptShare`, which has the file `keptFile`. */
  readonly fs: string;
  readonly snapshot: string;
  /** A virtual disk of 64 MiB that no client uses. */
  readonly image: { readonly name: string; readonly id: string };
}

/** The reply of a view has, or lacks, an object with these fields. */
export interface Effect {
  readonly view: PageCall;
  readonly input?: object;
  readonly has?: object;
  readonly lacks?: object;
}

interface Excuse {
  readonly excuse: string;
}

export type Trial = {
  [Name in PageChange]: {
    readonly call: Name;
    readonly input: PageInput<Name>;
    /** The member that answers, if that is not the page's host. */
    readonly on?: string;
    /** What must be true whenever the page reports a success. */
    readonly effect?: Effect;
    /** The outcomes of the request and of its repetition. Without the second, any outcome that agrees with `effect`. */
    readonly twice: readonly [OutcomeKind, OutcomeKind?] | Excuse;
    /** These fields make the request name an object that does not exist. */
    readonly gone: Partial<PageInput<Name>> | Excuse;
    /** The outcome while the host is off. By default, any known outcome that agrees with `effect`. */
    readonly off?: OutcomeKind | Excuse;
  };
}[PageChange];

export const keptShare = "Fotos Señora";
export const keptFile = "Résumé Final.txt";
/** These files of `keptShare` are in its recycle bin. */
export const deletedFiles = ["Über Uns.txt", "Old Menü.txt"] as const;
export const passphrase = "a long backup passphrase";
const password = "a long test password";

const namesNothing = { excuse: "The request names no existing object." };
const once = ["changed", "failed"] as const;
const repeatable = ["changed", "changed"] as const;
const onceOnly = ["changed", "unchanged"] as const;
const needless = ["unchanged", "unchanged"] as const;
const refused = ["failed", "failed"] as const;
const nobody = { name: "nobody-here" };
const noShare = { name: "Gone Für Good" };
const noTarget = { target: noShare.name };
const noDisk = { osdid: 77 };
const noNode = { node: "n9" };
const noBucket = { bucket: "gone" };

function shares({ round, snapshot }: Scene): Trial[] {
  const [name, renamed] = [`Été Photos ${round}`, `Łódź Album ${round}`];
  const target = name;
  const listed = (has: object): Effect => ({ view: "shares", has });
  const restore = { target: keptShare, snapshot, path: keptFile, in_place: true, repeat: true };
  return [
    {
      call: "createShare",
      input: { name, all_users: true },
      effect: listed({ name }),
      twice: onceOnly,
      gone: { name: "Other", all_users: false, users: [nobody.name] },
    },
    {
      call: "setShare",
      input: { name, quota_bytes: 2 ** 28 },
      effect: listed({ name, quota_bytes: 2 ** 28 }),
      twice: onceOnly,
      gone: noShare,
    },
    { call: "repairShare", input: { name, consent: true }, twice: needless, gone: noShare },
    { call: "emptyRecycleBin", input: { name, confirmed: true }, twice: needless, gone: noShare },
    {
      call: "undeleteFile",
      input: { name: keptShare, path: deletedFiles[0] },
      twice: once,
      gone: noShare,
    },
    { call: "emptyRecycleBin", input: { name: keptShare, confirmed: true }, twice: onceOnly, gone: noShare },
    {
      call: "setSnapshotPolicy",
      input: { target, keep: "48h,14d,9w,7mo", confirmed: true },
      twice: onceOnly,
      gone: noTarget,
    },
    { call: "removeSnapshotPolicy", input: { target }, twice: once, gone: noTarget },
    { call: "createSnapshot", input: { target }, twice: repeatable, gone: noTarget },
    { call: "releaseHolds", input: { target, confirmed: true }, twice: refused, gone: noTarget },
    {
      call: "purgeSnapshots",
      input: { targets: [target], confirmed: true },
      twice: onceOnly,
      gone: { targets: [noShare.name] },
    },
    {
      call: "restoreSnapshot",
      input: restore,
      twice: needless,
      gone: { path: "Gone Für Good.txt" },
      off: "failed",
    },
    {
      call: "removeSnapshot",
      input: { target: keptShare, name: `spare-${round}`, confirmed: true },
      effect: { view: "snapshots", input: { target: keptShare }, lacks: { name: `spare-${round}` } },
      twice: once,
      gone: noTarget,
    },
    {
      call: "renameShare",
      input: { name, new_name: renamed, consent: true },
      effect: listed({ name: renamed }),
      twice: once,
      gone: { ...noShare, new_name: "Other" },
    },
    {
      call: "removeShare",
      input: { name: renamed },
      effect: { view: "shares", lacks: { name: renamed } },
      twice: once,
      gone: { ...noShare, delete_files: true, confirmed: true },
    },
  ];
}

function people({ round }: Scene): Trial[] {
  const name = `alice${round}`;
  return [
    {
      call: "addUser",
      input: { name, password },
      effect: { view: "users", has: { name } },
      twice: once,
      gone: namesNothing,
    },
    {
      call: "setUserGroups",
      input: { name, add_groups: ["kids"] },
      effect: { view: "users", has: { name, groups: ["kids"] } },
      twice: onceOnly,
      gone: nobody,
    },
    { call: "setUserPassword", input: { name, password: `${password} 2` }, twice: repeatable, gone: nobody },
    {
      call: "removeUser",
      input: { name },
      effect: { view: "users", lacks: { name } },
      twice: once,
      gone: nobody,
    },
    {
      call: "setHomeFolders",
      input: { enabled: false },
      effect: { view: "homeFolders", has: { enabled: false } },
      twice: needless,
      gone: namesNothing,
    },
    {
      call: "addAccount",
      input: { name, password, role: "administrator" },
      effect: { view: "accounts", has: { name } },
      twice: once,
      gone: namesNothing,
    },
    { call: "resetAccount", input: { name, password }, twice: repeatable, gone: nobody },
    {
      call: "setAccountRole",
      input: { name, role: "viewer" },
      effect: { view: "accounts", has: { name, role: "viewer" } },
      twice: onceOnly,
      gone: nobody,
    },
    {
      call: "removeAccount",
      input: { name },
      effect: { view: "accounts", lacks: { name } },
      twice: once,
      gone: nobody,
    },
  ];
}

function buckets({ round }: Scene): Trial[] {
  const [bucket, user] = [`photos-${round}`, `Zoë App ${round}`];
  const noUser = { user: nobody.name };
  return [
    {
      call: "createS3Bucket",
      input: { name: bucket, owner: user, set_up: true },
      effect: { view: "s3Buckets", has: { name: bucket } },
      twice: onceOnly,
      gone: { name: "other", owner: nobody.name, set_up: false },
    },
    {
      call: "configureS3Bucket",
      input: { bucket, quota_bytes: 2 ** 28 },
      effect: { view: "s3Bucket", input: { bucket }, has: { quota_bytes: 2 ** 28 } },
      twice: onceOnly,
      gone: noBucket,
    },
    { call: "abortS3Uploads", input: { bucket, confirmed: true }, twice: needless, gone: noBucket },
    { call: "createS3Key", input: { user }, twice: repeatable, gone: noUser },
    {
      call: "removeS3Key",
      input: { user, access_key: "GONE0123456789ABCDEF" },
      twice: refused,
      gone: noUser,
    },
    {
      call: "removeS3Bucket",
      input: { bucket },
      effect: { view: "s3Buckets", lacks: { name: bucket } },
      twice: once,
      gone: noBucket,
    },
    {
      call: "removeS3User",
      input: { user },
      effect: { view: "s3Users", lacks: { name: user } },
      twice: once,
      gone: noUser,
    },
    {
      call: "createS3User",
      input: { name: user },
      effect: { view: "s3Users", has: { name: user } },
      twice: ["changed"],
      gone: namesNothing,
    },
  ];
}

function clients({ round, fs }: Scene): Trial[] {
  const [name, folder, pseudo_path] = [`laptop-${round}`, `folder-${round}`, `/export-${round}`];
  const exported = { pseudo_path, fs, path: `/volumes/${folder}`, clients: ["192.0.2.7"] };
  return [
    {
      call: "connectClient",
      input: { kind: "linux", name, folder: name },
      effect: { view: "connectedClients", has: { name } },
      twice: onceOnly,
      gone: { name: "other", fs: "gone" },
    },
    {
      call: "connectClient",
      input: { kind: "linux", name, size: 2 ** 30 },
      effect: { view: "connectedClients", has: { name, image: name } },
      twice: refused,
      gone: { name: "other", pool: "gone" },
    },
    {
      call: "disconnectClient",
      input: { name },
      effect: { view: "connectedClients", lacks: { name } },
      twice: once,
      gone: nobody,
    },
    { call: "createFileSystem", input: { name: fs }, twice: refused, gone: namesNothing },
    { call: "createFolder", input: { name: fs, folder }, twice: onceOnly, gone: { name: "gone" } },
    {
      call: "createExport",
      input: exported,
      effect: { view: "exports", has: { pseudo_path } },
      twice: onceOnly,
      gone: { pseudo_path: "/other", path: "/volumes/gone" },
    },
    {
      call: "removeExport",
      input: { pseudo_path },
      effect: { view: "exports", lacks: { pseudo_path } },
      twice: once,
      gone: { pseudo_path: "/gone" },
    },
  ];
}

function images({ image }: Scene): Trial[] {
  const [size, successor] = [2 ** 27, { id: "0123456789ab" }];
  return [
    {
      call: "growImage",
      input: { ...image, size },
      effect: { view: "images", has: { ...image, bytes: size } },
      twice: onceOnly,
      gone: successor,
    },
    {
      call: "removeImage",
      input: { ...image, confirmed: true },
      effect: { view: "images", lacks: image },
      twice: once,
      gone: successor,
    },
  ];
}

function backups({ round, host, address }: Scene): Trial[] {
  const name = `spare-${round}`;
  const nas = { name: "nas" };
  const copy = `Fotos Copía ${round}`;
  return [
    { call: "createBackupKey", input: {}, twice: repeatable, gone: namesNothing },
    {
      call: "addBackupTarget",
      input: { name, url: `/mnt/${name}`, passphrase },
      on: host,
      effect: { view: "backupTargets", has: { name } },
      twice: onceOnly,
      gone: namesNothing,
      off: "failed",
    },
    {
      call: "addBackupTarget",
      input: { name: "server", url: `sftp://nas@${address}/srv/backups`, passphrase },
      effect: { view: "backupTargets", has: { name: "server" } },
      twice: refused,
      gone: namesNothing,
      off: "failed",
    },
    {
      call: "removeBackupTarget",
      // The page limits the number of passphrases.
      input: { name, confirmed: true },
      effect: { view: "backupTargets", lacks: { name } },
      twice: once,
      gone: nobody,
    },
    {
      call: "setBackupPlan",
      input: { ...nas, limit_bytes: 2 ** 30 + round },
      effect: { view: "backupTargets", has: { limit_bytes: 2 ** 30 + round } },
      twice: onceOnly,
      gone: nobody,
    },
    // Only a server has credentials; see sftp-faults.test.ts and backup-servers.test.ts.
    { call: "setBackupCredentials", input: { ...nas, region: "eu-west-1" }, twice: refused, gone: nobody },
    { call: "testBackupPassphrase", input: { ...nas, passphrase }, twice: repeatable, gone: nobody },
    { call: "runBackup", input: nas, on: host, twice: repeatable, gone: nobody, off: "failed" },
    { call: "verifyBackup", input: nas, on: host, twice: repeatable, gone: nobody, off: "failed" },
    {
      call: "restoreBackup",
      input: { ...nas, sources: [`share:${keptShare}`], as: copy },
      effect: { view: "shares", has: { name: copy } },
      twice: once,
      gone: { sources: [`share:${noShare.name}`], as: "Other" },
      off: "failed",
    },
    { call: "removeBackupDisk", input: { ...nas, disk: "0123456789ab" }, twice: refused, gone: nobody },
    {
      call: "addBackupDisk",
      input: { name: "usb", path: "/dev/gone", passphrase },
      on: host,
      twice: refused,
      gone: {},
      off: "failed",
    },
    {
      call: "importShare",
      input: { name: keptShare, from: `smb://${address}/Gone`, user: "nas", password, consent: true },
      twice: refused,
      gone: noShare,
      off: "failed",
    },
  ];
}

function settings({ round, webhook }: Scene): Trial[] {
  const name = `chat-${round}`;
  return [
    {
      call: "addAlertChannel",
      input: { name, kind: "webhook", url: webhook },
      effect: { view: "alertChannels", has: { name } },
      twice: onceOnly,
      gone: namesNothing,
    },
    { call: "testAlertChannels", input: { name }, twice: repeatable, gone: nobody, off: "failed" },
    {
      call: "removeAlertChannel",
      input: { name },
      effect: { view: "alertChannels", lacks: { name } },
      twice: once,
      gone: nobody,
    },
    {
      call: "silenceAlerts",
      input: { seconds: 3600 },
      effect: { view: "alertChannels", lacks: { silencedUntil: null } },
      twice: repeatable,
      gone: namesNothing,
    },
    {
      call: "silenceAlerts",
      input: { seconds: 0 },
      effect: { view: "alertChannels", has: { silencedUntil: null } },
      twice: repeatable,
      gone: namesNothing,
    },
    {
      call: "setAdmission",
      input: { mode: "closed" },
      effect: { view: "admission", has: { mode: "closed" } },
      twice: onceOnly,
      gone: namesNothing,
    },
    {
      call: "setAdmission",
      input: { mode: "approve" },
      effect: { view: "admission", has: { mode: "approve" } },
      twice: onceOnly,
      gone: namesNothing,
    },
    { call: "inviteMachine", input: {}, twice: repeatable, gone: namesNothing },
    {
      call: "approve",
      input: { nodes: ["n9"] },
      twice: { excuse: "The lab has no waiting node." },
      gone: {},
    },
    { call: "deny", input: noNode, twice: { excuse: "The lab has no waiting node." }, gone: {} },
    { call: "bootstrap", input: {}, twice: refused, gone: namesNothing },
    {
      call: "setUpdatePolicy",
      input: { isHeld: true },
      effect: { view: "updateOffer", has: { isHeld: true } },
      twice: onceOnly,
      gone: namesNothing,
    },
    { call: "cancelRollout", input: {}, twice: needless, gone: namesNothing },
    { call: "undoUpdate", input: {}, twice: refused, gone: namesNothing },
    { call: "createPageAuthority", input: {}, twice: repeatable, gone: namesNothing },
    { call: "archiveCrashes", input: {}, twice: needless, gone: namesNothing },
    { call: "repairCopies", input: {}, twice: needless, gone: namesNothing },
    { call: "raiseFullRatio", input: { seconds: 60 }, twice: refused, gone: namesNothing },
    { call: "restoreFullRatio", input: {}, twice: needless, gone: namesNothing },
    {
      call: "setReplicas",
      input: { pools: ["*"], size: 2, only_raise: true },
      twice: needless,
      gone: { pools: ["gone"] },
    },
    { call: "cancelJob", input: { id: "gone" }, twice: refused, gone: {} },
  ];
}

/** These trials can move services, so they run after the others. */
function machines({ host, osd }: Scene): Trial[] {
  const [node, disk] = [{ node: host }, { osdid: osd }];
  const unplugged = "/dev/gone";
  const takesMinutes = { excuse: "The work takes minutes, and has a long test of its own." };
  const inMaintenance = { name: host, maintenance: true };
  return [
    {
      call: "maintenance",
      input: { ...node, status: "non-maintenance" },
      effect: { view: "status", lacks: inMaintenance },
      twice: needless,
      gone: noNode,
      off: "partial",
    },
    { call: "cancelRemoval", input: node, twice: needless, gone: noNode },
    { call: "takeBack", input: node, twice: refused, gone: noNode, off: "failed" },
    { call: "cancelShutdown", input: {}, twice: needless, gone: namesNothing },
    { call: "startOsd", input: disk, on: host, twice: needless, gone: noDisk, off: "failed" },
    { call: "restartOsd", input: disk, on: host, twice: takesMinutes, gone: noDisk, off: "failed" },
    {
      call: "restartService",
      input: { service: "mgr" },
      on: host,
      twice: takesMinutes,
      gone: { service: "nfs" },
      off: "failed",
    },
    {
      call: "locateDisk",
      input: { ...disk, on: true },
      on: host,
      twice: refused,
      gone: noDisk,
      off: "failed",
    },
    { call: "acceptDisk", input: { serial: "GONE" }, on: host, twice: refused, gone: {}, off: "failed" },
    { call: "adoptDisks", input: {}, on: host, twice: needless, gone: namesNothing, off: "failed" },
    {
      call: "addDisks",
      input: { path: [unplugged] },
      on: host,
      twice: takesMinutes,
      gone: {},
      off: "failed",
    },
    {
      call: "wipeDisk",
      input: { path: unplugged, confirmed: true },
      on: host,
      twice: refused,
      gone: {},
      off: "failed",
    },
    {
      call: "replaceDisk",
      input: { ...disk, path: unplugged },
      on: host,
      twice: takesMinutes,
      gone: {},
      off: "failed",
    },
    { call: "vacateDisk", input: disk, on: host, twice: takesMinutes, gone: noDisk, off: "failed" },
    {
      call: "growDisks",
      input: { osds: [osd], consent: true },
      twice: needless,
      gone: { osds: [noDisk.osdid] },
    },
    { call: "cancelDiskRemoval", input: disk, twice: refused, gone: noDisk },
    { call: "removeDisk", input: disk, twice: takesMinutes, gone: noDisk, off: "failed" },
    { call: "removeMember", input: node, twice: takesMinutes, gone: noNode, off: "failed" },
    { call: "rebootCluster", input: node, twice: needsSystemd, gone: noNode, off: needsSystemd },
  ];
}

/** These trials restart or stop what the others use. They run last, and only on one node. */
export function finalGroup({ address }: Scene): Trial[] {
  const vip = address.replace(/\d+$/, "200/24");
  return [
    { call: "upgrade", input: {}, twice: needless, gone: namesNothing },
    { call: "enableIngress", input: { vip }, twice: ["changed"], gone: namesNothing },
    { call: "enableGateway", input: { https: true }, twice: ["changed"], gone: namesNothing },
    { call: "replacePageAuthority", input: {}, twice: repeatable, gone: namesNothing },
    {
      call: "shutDownCluster",
      input: { keep_power: true },
      effect: { view: "shutdownStage", has: { stage: "monitors" } },
      twice: ["changed"],
      gone: namesNothing,
    },
    {
      call: "cancelShutdown",
      input: {},
      effect: { view: "shutdownStage", has: { stage: null } },
      twice: onceOnly,
      gone: namesNothing,
    },
  ];
}

const needsSystemd = { excuse: "The hosts of a lab have neither systemd nor a package." };

/** The trials of a group run in order. */
export const concurrentGroups = { shares, people, buckets, clients, images, backups, settings };
export const lastGroup = machines;

export const excused: Readonly<Partial<Record<PageChange, string>>> = {
  endFounding: "A cluster has one founding period; see founding-period.test.ts.",
  checkForUpdate: "It needs a server with releases; see page-updates.test.ts.",
  offerPackage: "It needs an installed package; see test/package.",
  runUpdate: "It needs an installed package; see page-updates.test.ts.",
  enableNfs: "No screen makes this call.",
};
