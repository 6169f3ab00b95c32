import type { DraftOf } from "#api/contract/endpoint.ts";
import { isServer, parseLocation } from "#features/lifecycle/share-import/location.ts";
import type { Endpoints, RouteName } from "#features/routes.ts";
import { adminView, type CallRule, change, view } from "./call-rule.ts";

const downgradeFields = ["confirm_crush_downgrade", "prohibit_crush_scaledown"] as const;
const replacementFields = [
  "osdid",
  "path",
  "wipe",
  "encrypt",
  "without_db",
  "add_first",
  "confirm_no_redundancy",
] as const;
const replicaFields = ["pools", "size", "only_raise"] as const;
const shareFields = [
  "name",
  "smb",
  "nfs",
  "smb_clients",
  "nfs_clients",
  "clients",
  "quota_bytes",
  "time_machine",
  "all_users",
  "writer",
  "squash",
  "recycle_seconds",
  "erasure",
  "consent",
] as const;
const shareConsent = {
  confirm: ({ consent, erasure }: { readonly consent?: unknown; readonly erasure?: unknown }) =>
    consent ? (erasure ? "use erasure coding" : "change files") : null,
};

/**
 * The routes that a browser may call. The daemon runs them as root, so no field in this table may name a file or a
 * command of the host. Fields that skip a safety check are available only on the control socket.
 */
export const pageCalls = {
  status: view(),
  ready: view(),
  incidents: view(),
  capacity: view("cached"),
  advice: view(),
  memory: view(),
  pools: view(),
  planReplicas: { ...adminView(...replicaFields), accepts: onlyRaises },
  setReplicas: change(replicaFields, { accepts: onlyRaises }),
  examine: view(),
  problemReport: adminView(),
  plan: view(),
  history: view("of", "limit"),
  explain: view("subject"),
  jobs: view(),
  job: view("id"),
  jobLog: adminView("id"),
  waitForJob: view("id", "timeout"),
  cancelJob: change(["id"]),
  raiseFullRatio: change(["seconds", "confirmed"], { confirm: () => "use the reserve" }),
  restoreFullRatio: change([]),
  repairCopies: change([]),
  archiveCrashes: change([]),

  mesh: view(),
  fingerprint: view(),
  admission: view(),
  founding: view(),
  endFounding: change(["confirmed"]),
  bootstrap: change(["name"]),
  approve: change(["nodes"]),
  deny: change(["node"]),
  setAdmission: change(["mode", "forSeconds"], {
    confirm: ({ mode }) => (mode === "auto" ? "admit every node" : null),
  }),
  maintenance: change(["node", "status", "dry_run", "check_only", "stop_osds"]),
  planRemoval: view("node", "dead", ...downgradeFields),
  removeMember: change(["node", "dead", ...downgradeFields], { confirm: ({ node }) => `remove ${node}` }),
  takeBack: change(["node", "consent"], {
    confirm: ({ consent }) => (consent ? "remove missing disks" : null),
  }),
  cancelRemoval: change(["node"]),
  planShutdown: view(),
  shutdownStage: view(),
  shutDownCluster: change(["keep_power"], { confirm: () => "shut down" }),
  cancelShutdown: change([]),
  programs: view(),
  restartService: change(["service"]),
  planUpgrade: view(),
  upgrade: change(["accept_downtime"], { confirm: (input) => downtimePhrase(input) ?? "upgrade" }),

  // Whoever chooses the package or the trusted key can run code on every member, so the page can do neither.
  hostState: view(),
  updateOffer: view(),
  checkForUpdate: change([]),
  offerPackage: change([]),
  inviteMachine: change([]),
  setUpdatePolicy: change(["channel", "isHeld", "window"]),
  rolloutStatus: view(),
  planRollout: adminView("update", "node", "reboot", "system_updates"),
  runUpdate: change(["reboot", "system_updates", "accept_downtime"], { confirm: downtimePhrase }),
  rebootCluster: change(["node", "if_needed", "system_updates", "accept_downtime"], {
    confirm: downtimePhrase,
  }),
  undoUpdate: change([]),
  cancelRollout: change([]),

  disks: view(),
  diskHealth: view(),
  otherDiskHealth: view(),
  diskInventory: view(),
  encryptionSupport: view(),
  planCapacity: view("add"),
  addDisks: change(["path", "wipe", "encrypt", "without_encryption"], {
    accepts: ({ path }) => [path].flat().every(isDisk),
    confirm: ({ path, wipe }) => (wipe ? erasePhrase(path) : null),
  }),
  wipeDisk: change(["path", "confirmed"], {
    accepts: ({ path }) => isDisk(path),
    confirm: ({ path }) => erasePhrase(path),
  }),
  planDiskRemoval: view("osdid", ...downgradeFields),
  removeDisk: change(["osdid", ...downgradeFields], { confirm: ({ osdid }) => `remove disk ${osdid}` }),
  cancelDiskRemoval: change(["osdid"]),
  planDiskReplacement: { ...adminView(...replacementFields), accepts: ({ path }) => isDisk(path) },
  replaceDisk: change(replacementFields, {
    accepts: ({ path }) => isDisk(path),
    confirm: ({ osdid, path, wipe }) => `replace disk ${osdid}${wipe ? ` and ${erasePhrase(path)}` : ""}`,
  }),
  planDiskGrowth: view("osds"),
  growDisks: change(["osds", "consent"]),
  vacateDisk: change(["osdid"], { confirm: ({ osdid }) => `replace disk ${osdid}` }),
  adoptDisks: change(["dry_run"]),
  restartOsd: change(["osdid"]),
  startOsd: change(["osdid"]),
  acceptDisk: change(["serial"]),
  locateDisk: change(["osdid", "on"]),

  gateways: view(),
  enableGateway: change(["count", "https"]),
  ingress: view(),
  suggestVirtualIp: adminView(),
  enableIngress: change(["vip"]),
  s3Users: view(),
  s3User: adminView("user"),
  createS3User: change(["name"]),
  createS3Key: change(["user"]),
  removeS3Key: change(["user", "access_key"], { confirm: () => "remove key" }),
  removeS3User: change(["user"], { confirm: ({ user }) => `remove ${user}` }),
  s3Buckets: view(),
  s3Bucket: view("bucket"),
  createS3Bucket: change(["name", "owner", "set_up"]),
  configureS3Bucket: change(["bucket", "versioning", "quota_bytes", "quota_objects"]),
  abortS3Uploads: change(["bucket", "confirmed"], { confirm: () => "delete uploads" }),
  removeS3Bucket: change(["bucket", "purge_data", "instance"], {
    confirm: ({ bucket, purge_data }) => `delete ${bucket}${purge_data ? " and its objects" : ""}`,
  }),

  smb: view(),
  shares: view(),
  share: view("name"),
  createShare: change(
    [
      ...shareFields,
      "default_recycle_seconds",
      "users",
      "read_only_users",
      "denied_users",
      "preselected",
      "vip",
      "new_user",
    ],
    shareConsent,
  ),
  setShare: change(
    [
      ...shareFields,
      "add_users",
      "add_read_only_users",
      "remove_users",
      "deny_users",
      "inherit_users",
      "expect_mass_changes",
    ],
    shareConsent,
  ),
  shareUsage: adminView("name", "path"),
  shareSessions: adminView(),
  formerShares: view(),
  renameShare: change(["name", "new_name", "consent"]),
  repairShare: change(["name", "consent"]),
  undeleteFile: change(["name", "path"]),
  emptyRecycleBin: change(["name", "confirmed", "instance"], { confirm: () => "empty bin" }),
  // `folder` and `to` are relative to the source and the share, and cannot name a file of the host.
  importShare: change(
    [
      "name",
      "from",
      "folder",
      "to",
      "user",
      "password",
      "checksum",
      "move_deleted",
      "continues",
      "keep_folders",
      "consent",
    ],
    {
      accepts: ({ from }) => typeof from === "string" && (isServer(from) || isDevice(from)),
    },
  ),
  failedImport: adminView("name"),
  homeFolders: view(),
  setHomeFolders: change(["enabled"]),
  removeShare: change(["name", "delete_files", "confirmed", "instance"], {
    confirm: ({ name, delete_files }) => `${delete_files ? "delete" : "remove"} ${name}`,
  }),
  users: view(),
  addUser: change(["name", "password", "groups"]),
  setUserGroups: change(["name", "add_groups", "remove_groups"]),
  setUserPassword: change(["name", "password"]),
  removeUser: change(["name"], { confirm: ({ name }) => `remove ${name}` }),

  fileSystems: view(),
  createFileSystem: change(["name"]),
  createFolder: change(["name", "folder"]),
  nfs: view(),
  enableNfs: change(["cluster_id", "count", "v4_min_version"]),
  exports: view(),
  createExport: change(["pseudo_path", "fs", "path", "clients"], {
    accepts: ({ path, clients }) => isCreatedFolder(path) && namesClients(clients),
  }),
  removeExport: change(["pseudo_path"], { confirm: ({ pseudo_path }) => `remove ${pseudo_path}` }),

  connectedClients: view(),
  // `mount` is a directory on the client. It appears only in the script that the reply contains.
  connectClient: change(["kind", "name", "fs", "folder", "mount", "pool", "image", "size", "narrow"]),
  disconnectClient: change(["name", "dry_run"], {
    confirm: ({ name, dry_run }) => (dry_run === true ? null : `disconnect ${name}`),
  }),

  images: view(),
  growImage: change(["name", "id", "size"], { accepts: namesId }),
  planImageRemoval: view("name", "id"),
  removeImage: change(["name", "id", "confirmed"], {
    accepts: namesId,
    confirm: ({ name }) => `delete ${name}`,
  }),

  alertChannels: view(),
  addAlertChannel: change(["name", "kind", "url", "to", "from"]),
  removeAlertChannel: change(["name"], { confirm: ({ name }) => `remove ${name}` }),
  testAlertChannels: change(["name"]),
  silenceAlerts: change(["seconds"]),

  trafficTrend: view("range"),
  usageTrend: view("range", "scope"),
  linkFaults: view(),
  nodeLoad: view(),

  activity: view("limit"),
  accounts: adminView(),
  addAccount: change(["name", "password", "role"]),
  resetAccount: change(["name", "password"]),
  setAccountRole: change(["name", "role"]),
  removeAccount: change(["name"], { confirm: ({ name }) => `remove ${name}` }),
  pageAuthority: view(),
  createPageAuthority: change([]),
  replacePageAuthority: change([], { confirm: () => "replace authority" }),

  snapshots: view("target"),
  snapshotFiles: adminView("target", "snapshot", "path"),
  createSnapshot: change(["target"]),
  removeSnapshot: change(["target", "name", "confirmed"], { confirm: () => "delete snapshot" }),
  releaseHolds: change(["target", "confirmed", "removed"], { confirm: () => "release holds" }),
  planSnapshotPurge: view(),
  purgeSnapshots: change(["targets", "confirmed"], { confirm: () => "delete all snapshots" }),
  // `path` is relative to the share, and cannot name a file of the host.
  restoreSnapshot: change(
    ["target", "snapshot", "path", "in_place", "repeat", "delete", "discard", "until", "confirmed"],
    {
      confirm: ({ target, path, in_place, discard }) =>
        discard
          ? "delete changed files"
          : in_place
            ? `replace ${path ? "current version" : `all of ${target}`}`
            : null,
    },
  ),
  snapshotPolicies: view(),
  setSnapshotPolicy: change(["target", "keep", "confirmed"], {
    confirm: ({ confirmed }) => (confirmed ? "delete snapshots" : null),
  }),
  removeSnapshotPolicy: change(["target"]),

  backupTargets: view(),
  addBackupTarget: change(["name", "url", "passphrase", "access_key", "secret_key", "region", "ssh_key"], {
    accepts: ({ url }) => isBackupLocation(url),
  }),
  backupDisks: adminView(),
  addBackupDisk: change(["name", "path", "passphrase", "wipe", "disk_id"], {
    accepts: ({ path }) => isDisk(path),
    confirm: ({ wipe, disk_id }) => (wipe ? `erase ${disk_id}` : null),
  }),
  createBackupKey: change([]),
  removeBackupTarget: change(["name", "passphrase", "confirmed"], {
    confirm: ({ name, confirmed }) => (confirmed ? "lose the backups" : `remove ${name}`),
  }),
  removeBackupDisk: change(["name", "disk", "passphrase", "confirmed"], {
    confirm: ({ disk, confirmed }) => (confirmed ? "lose the backups" : `remove ${disk}`),
  }),
  setBackupPlan: change(["name", "every_seconds", "at", "keep", "limit_bytes", "layout", "confirmed"], {
    confirm: ({ keep, confirmed }) => (keep === undefined && !confirmed ? null : "keep only these"),
  }),
  setBackupCredentials: change(["name", "access_key", "secret_key", "region", "ssh_key", "host_key"], {
    confirm: ({ host_key }) => (host_key === undefined ? null : "trust this key"),
  }),
  testBackupPassphrase: change(["name", "passphrase"]),
  runBackup: change(["name"]),
  verifyBackup: change(["name"]),
  backups: adminView("name"),
  backupContents: adminView("name", "id"),
  backupFiles: adminView("name", "snapshot", "path"),
  findFiles: adminView("text", "from"),
  findSmbChanges: adminView("text", "files"),
  // A restore overwrites nothing. Restoring everything would also bring removed users back, so the source must be named.
  // `path` is relative to the source, and cannot name a file of the host.
  restoreBackup: change(["name", "id", "sources", "path", "as"], {
    accepts: ({ sources }) => namesOneSource(sources),
  }),
} satisfies { readonly [Name in RouteName]?: CallRule<string & keyof DraftOf<Endpoints[Name]>> };

export type PageCall = keyof typeof pageCalls;
/** The calls that change something. Each call needs a rule in `features/outcomes.ts`. */
export type PageChange = {
  [Name in PageCall]: (typeof pageCalls)[Name]["changes"] extends true ? Name : never;
}[PageCall];

export function isPageChange(name: PageCall): name is PageChange {
  return pageCalls[name].changes;
}

/**
 * A route's input as the page may send it. The other fields are `never` instead of absent, because the compiler looks
 * for excess fields only in an object literal, and not in a variable or a spread.
 */
export type PageInput<Name extends PageCall> = Name extends unknown
  ? Restricted<DraftOf<Endpoints[Name]>, (typeof pageCalls)[Name]["fields"][number]>
  : never;
type Restricted<Input, Allowed> = Input & { readonly [Field in Exclude<keyof Input, Allowed>]?: never };

/** The phrase that the user must type before the server accepts this request, or null if it needs none. */
export function confirmationOf(name: PageCall, input: object): string | null {
  const rule: CallRule = pageCalls[name];
  return rule.confirm?.({ ...input }) ?? null;
}

/** A path below /dev, or the size of a loop file, whose location the daemon chooses. */
function isDisk(path: unknown): boolean {
  return typeof path === "string" && /^(?:\/dev(?:\/[^/.][^/]*)+|loop,\w+(?:,\d+)?)$/.test(path);
}

/** The daemon then checks that the path is a block device that nothing uses. */
function isDevice(path: string): boolean {
  return path.startsWith("/") && isDisk(path) && parseLocation(path).kind === "disk";
}

function erasePhrase(paths: unknown): string {
  const names = [paths].flat().map((path) => String(path).split("/").at(-1));
  return `erase ${names.join(" ")}`;
}

function downtimePhrase({ accept_downtime }: { readonly accept_downtime?: unknown }): string | null {
  return accept_downtime ? "accept downtime" : null;
}

function onlyRaises({ only_raise }: { readonly only_raise?: unknown }): boolean {
  return only_raise === true;
}

/** The page's list can be older than another image of the same name. */
function namesId({ id }: { readonly id?: unknown }): boolean {
  return id !== undefined;
}

function isCreatedFolder(path: unknown): boolean {
  return typeof path === "string" && /^\/volumes\/\w[\w.-]*$/.test(path);
}

function namesClients(clients: unknown): boolean {
  return Array.isArray(clients) && clients.length > 0 && clients.every((one) => String(one).trim() !== "");
}

/** A server, or a directory below one of the two places where removable disks are mounted. */
function isBackupLocation(url: unknown): boolean {
  return typeof url === "string" && /^(?:(?:s3|sftp):.+|\/(?:mnt|media)(?:\/[^/.][^/]*)+\/?)$/.test(url);
}

function namesOneSource(sources: unknown): boolean {
  return Array.isArray(sources) && sources.length === 1 && !String(sources[0]).endsWith("*");
}
