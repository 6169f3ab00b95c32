// What the benchmark `everyday` does with each route. A route must be listed here or in excused.ts.
import type { DraftOf } from "#api/contract/endpoint.ts";
import type { Endpoints, RouteName } from "#features/routes.ts";
import { passphrase } from "#test/lab/support/backup-data.ts";

/** What the cases need beyond the small cluster's fixed names. */
export interface Subjects {
  /** A name that no object has yet. */
  readonly fresh: string;
  readonly job: string;
  readonly backup: string;
  /** The copy of the share `files` in that backup. */
  readonly copy: string;
}

export type Case = {
  [Name in RouteName]: {
    readonly route: Name;
    readonly input?: DraftOf<Endpoints[Name]>;
    /** The arguments of `microceph`, for a shell. The standard input has a password. */
    readonly command?: string;
  };
}[RouteName];

/** These reads need no input, and have no command of their own. */
const plainReads = `
  server ready health services journal staticPeers admission founding fingerprint settings examineNode
  problemReport nodeLogs trafficTrend usageTrend linkFaults nodeLoad trafficCounters trendRecords
  pageAuthority pageAccess pageCertificate lanNameResponder tokens capabilities placement planShutdown shutdownStage
  networks osdEpochs programs planUpgrade updateOffer updateFiles rolloutStatus hostState zones
  availableDisks diskInventory encryptionSupport incidents diskHealth otherDiskHealth gateways mirrors
  fileMirrors remotes nfs smb smbOpenFiles smbEndangeredFiles smbReadOnly smbRecordFormat smbApplied
  deliverSmbChanges
  ingress dashboard prometheus shareSessions formerShares homeFolders
  planSnapshotPurge backupDisks networkEncryption clientConfig localClients logLevel fileReplication
  replication`;

export function reads({ job, backup, copy }: Subjects): Case[] {
  return [
    ...plainReads
      .trim()
      .split(/\s+/)
      .map((route) => ({ route }) as Case),
    { route: "status", command: "status" },
    { route: "mesh", command: "mesh status" },
    { route: "members", command: "cluster list" },
    { route: "explain", input: { subject: "n2" }, command: "explain n2" },
    { route: "plan", command: "plan" },
    { route: "history", command: "history" },
    { route: "examine", command: "doctor" },
    { route: "advice", command: "advise" },
    { route: "capacity", command: "capacity show" },
    { route: "planCapacity", input: { add: ["n1=1T"] } },
    { route: "memory", command: "memory show" },
    { route: "alertChannels", command: "alert list" },
    { route: "accounts", command: "account list" },
    { route: "activity", command: "account history" },
    { route: "lanName", command: "name show" },
    { route: "config", command: "cluster config list" },
    { route: "configOption", input: { key: "osd_pool_default_size" } },
    { route: "jobs", command: "jobs list" },
    { route: "job", input: { id: job } },
    { route: "jobLog", input: { id: job } },
    { route: "waitForJob", input: { id: job } },
    { route: "disks", command: "disk list" },
    { route: "osdSize", input: { osdid: 1 } },
    { route: "planDiskRemoval", input: { osdid: 1 } },
    { route: "planRemoval", input: { node: "n3" } },
    { route: "counted", input: { daemon: "mgr" } },
    { route: "pools", command: "pool list" },
    { route: "planPool", input: { name: "planned" } },
    { route: "planReplicas", input: { pools: ["vms"], size: 3, only_raise: true } },
    { route: "fileSystems", command: "fs list" },
    { route: "exports", command: "nfs export list" },
    { route: "connectedClients", command: "connect list" },
    { route: "images", command: "image list" },
    { route: "users", command: "user list" },
    { route: "shares", command: "share list" },
    { route: "share", input: { name: "files" }, command: "share show files" },
    { route: "snapshots", input: { target: "files" }, command: "snapshot list files" },
    {
      route: "snapshotFiles",
      input: { target: "files", snapshot: "one" },
      command: "snapshot files files one",
    },
    { route: "snapshotPolicies", command: "snapshot policy list" },
    { route: "s3Users", command: "s3 user list" },
    { route: "s3User", input: { user: "app" } },
    { route: "shareUsage", input: { name: "files" }, command: "share usage files" },
    { route: "s3Buckets", command: "s3 bucket list" },
    { route: "s3Bucket", input: { bucket: "docs" }, command: "s3 bucket show docs" },
    { route: "backupTargets", command: "backup target list" },
    { route: "backups", input: { name: "usb" }, command: "backup list usb" },
    { route: "backupContents", input: { name: "usb", id: backup } },
    { route: "backupFiles", input: { name: "usb", snapshot: copy } },
  ];
}

/** Work on one object, in order. The sequence removes what it creates. */
export function changes({ fresh: name }: Subjects): Case[] {
  const sure = "--yes-i-really-mean-it";
  const target = name;
  return [
    { route: "addUser", input: { name, password: "first password" }, command: `user add ${name}` },
    {
      route: "changeUserPassword",
      input: { name, current_password: "first password", password: "own password" },
    },
    {
      route: "setUserPassword",
      input: { name, password: "next password" },
      command: `user set-password ${name}`,
    },
    {
      route: "setUserGroups",
      input: { name, add_groups: ["team"] },
      command: `user set ${name} --group team`,
    },
    { route: "createShare", input: { name, users: [name] }, command: `share create ${name} --user ${name}` },
    {
      route: "setShare",
      input: { name, add_read_only_users: ["bert"] },
      command: `share set ${name} --read-only bert`,
    },
    {
      route: "setSnapshotPolicy",
      input: { target, keep: "24h,7d,5w" },
      command: `snapshot policy set ${name} --keep 24h,7d,5w`,
    },
    { route: "createSnapshot", input: { target }, command: `snapshot create ${name}` },
    { route: "removeSnapshotPolicy", input: { target }, command: `snapshot policy remove ${name}` },
    {
      route: "renameShare",
      input: { name, new_name: name.toUpperCase(), consent: true },
      command: `share rename ${name} ${name.toUpperCase()} --yes`,
    },
    { route: "repairShare", input: { name, consent: true }, command: `share repair ${name} --yes` },
    {
      route: "emptyRecycleBin",
      input: { name, confirmed: true },
      command: `share empty-bin ${name} ${sure}`,
    },
    { route: "restoreSnapshot", input: { target: "files", snapshot: "one", path: "0/0/0/file-7", to: name } },
    {
      route: "createSnapshot",
      input: { target: "image:vms/disk", name },
      command: `snapshot create image:vms/disk ${name}`,
    },
    {
      route: "removeSnapshot",
      input: { target: "image:vms/disk", name, confirmed: true },
      command: `snapshot remove image:vms/disk ${name} ${sure}`,
    },
    {
      route: "removeShare",
      input: { name, delete_files: true, confirmed: true },
      command: `share remove ${name} --delete-files ${sure}`,
    },
    { route: "removeUser", input: { name }, command: `user remove ${name}` },
    { route: "createS3User", input: { name }, command: `s3 user add ${name}` },
    { route: "createS3Key", input: { user: name } },
    {
      route: "createS3Bucket",
      input: { name, owner: name },
      command: `s3 bucket create ${name} --owner ${name}`,
    },
    {
      route: "configureS3Bucket",
      input: { bucket: name, quota_bytes: 2 ** 30 },
      command: `s3 bucket set ${name} --quota 1G`,
    },
    {
      route: "abortS3Uploads",
      input: { bucket: name, confirmed: true },
      command: `s3 bucket abort-uploads ${name} ${sure}`,
    },
    { route: "removeS3Bucket", input: { bucket: name }, command: `s3 bucket remove ${name}` },
    { route: "removeS3User", input: { user: name }, command: `s3 user remove ${name}` },
    {
      route: "connectClient",
      input: { kind: "linux", name, pool: "vms" },
      command: `connect linux ${name} --pool vms`,
    },
    { route: "disconnectClient", input: { name }, command: `connect remove ${name}` },
    { route: "addAccount", input: { name, password: "a long password" } },
    { route: "setAccountRole", input: { name, role: "viewer" } },
    { route: "resetAccount", input: { name, password: "another long password" } },
    { route: "removeAccount", input: { name }, command: `account remove ${name}` },
    { route: "testBackupPassphrase", input: { name: "usb", passphrase } },
    { route: "setBackupPlan", input: { name: "usb", at: "03:00" } },
    {
      route: "restoreBackup",
      input: { name: "usb", sources: ["share:files"], path: "0/0/0/file-8" },
    },
  ];
}

/** Work that has to visit every object, and so has no aim. */
export const sweeps: readonly Case[] = [
  { route: "verifyBackup", input: { name: "usb" } },
  { route: "findFiles", input: { text: "file-7777" } },
  { route: "findFiles", input: { text: "file-7777", from: "usb" } },
  { route: "findSmbChanges", input: { text: "file-7777" } },
];

export const backupRun: Case = { route: "runBackup", input: { name: "usb" } };
