import { shellWord } from "#ids/shell-word.ts";

/** Where a command is typed. In a snap, Ceph's programs have the snap's name as a prefix. */
interface Shell {
  readonly ceph: string;
  readonly snap: string | undefined;
}

/** The first part of the address of a view of the web page. */
export type View = keyof typeof viewTitles;

const viewTitles = {
  accounts: "accounts",
  alerts: "alerts",
  backups: "backups",
  buckets: "buckets",
  clients: "clients",
  disks: "disks",
  find: "the search",
  history: "history",
  images: "virtual disks",
  nodes: "nodes",
  shares: "shares",
  snapshots: "snapshots",
  system: "updates",
  users: "share users",
} as const;

/** The view that does the work of the commands that begin with each word. */
const viewOfCommands = {
  account: "accounts",
  alert: "alerts",
  backup: "backups",
  cluster: "nodes",
  connect: "clients",
  disk: "disks",
  find: "find",
  image: "images",
  jobs: "history",
  mesh: "nodes",
  nfs: "shares",
  s3: "buckets",
  share: "shares",
  snapshot: "snapshots",
  update: "system",
  user: "users",
} as const satisfies Record<string, View>;

type Words = { readonly words: readonly [keyof typeof viewOfCommands, ...string[]] };

/** A remedy has a button that performs it, or a link to the view that does, or a reason for having neither. */
type OnPage =
  | { readonly button: string }
  | { readonly view: View | ((args: never) => View) }
  | { readonly noButton: string };

type Declared = OnPage & { readonly command: string | ((args: never, shell: Shell) => string) };

const onHost = {
  noButton: "It changes or inspects the host's operating system, which the page cannot reach.",
};
const cephTool = { noButton: "It needs judgement about Ceph's internals, which the page does not show." };
const recovery = { noButton: "It can discard data, and must work while the cluster cannot serve the page." };
const terminalOnly = { noButton: "The page has no view for this operation." };
const needsFiles = { noButton: "It reads files on the host." };
const help = { noButton: "It prints the help of a command." };

type Named = { readonly name: string };
type Site = { readonly site: string };
type Scheduled = { readonly schedule: string };
type Directory = { readonly fs: string; readonly path: string };
type Osd = { readonly osd: number };
type OnMember = { readonly member: { readonly id: string; readonly name: string } };
type FailedJob = OnMember & { readonly id: string };
type Client = { readonly kind: string; readonly name: string };

/** What an update or a reboot of the cluster does besides installing our package. */
export interface RolloutScope {
  readonly reboot: "never" | "if-needed" | "always";
  readonly systemUpdates: boolean;
  /** Limits the reboot to the member with this name. By default, all members are rebooted. */
  readonly node?: string;
}

function rolloutOptions({ reboot, systemUpdates }: RolloutScope, always = ""): string {
  return `${{ never: "", "if-needed": " --if-needed", always }[reboot]}${systemUpdates ? " --system-updates" : ""}`;
}

/** Quotes the interpolated values for a shell. */
function sh(words: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  return String.raw(words, ...values.map((value) => shellWord(String(value))));
}

/** Mounts a file system on a member without ceph-fuse. Every version of Ceph's mount helper accepts this syntax. */
export function kernelMountCommand(fs: string, directory: string): string {
  const options = sh`name="$(microceph client kernel-key cephfs)",mds_namespace=${fs},ms_mode=prefer-secure`;
  return `mount -t ceph :/ ${directory} -o ${options}`;
}

/**
 * Everything that advice can tell somebody to run. Words in capitals are placeholders. The commands that list
 * incidents, such as `status` and `doctor`, are not remedies, because they would show the same advice again.
 */
export const remedies = {
  /** Any command whose work the owner can also do in a view. */
  open: {
    view: ({ words: [first] }: Words) => viewOfCommands[first],
    command: ({ words }: Words) => `microceph ${words.map(shellWord).join(" ")}`,
  },

  // Disks and space
  addDisk: {
    button: "Add a disk",
    command: ({ node }: { readonly node?: string }) =>
      node === undefined ? "microceph disk add PATH" : sh`microceph disk add PATH --target ${node}`,
  },
  adoptDisks: { button: "Find disks", command: (_: OnMember) => "microceph disk adopt" },
  acceptDisk: {
    button: "Accept these values",
    command: ({ member, serial }: OnMember & { readonly serial: string }) =>
      sh`microceph disk accept ${serial} --target ${member.name}`,
  },
  continueWithoutDisk: {
    ...recovery,
    command: ({ osd }: Osd, { ceph }: Shell) => `${ceph} osd lost ${osd} --yes-i-really-mean-it`,
  },
  startDisk: { button: "Start disk", command: ({ osd }: Osd) => `microceph disk start ${osd}` },
  restartDisk: { button: "Restart disk", command: ({ osd }: Osd) => `microceph disk restart ${osd}` },
  removeDisk: { button: "Remove disk", command: ({ osd }: Osd) => `microceph disk remove ${osd}` },
  replaceDisk: {
    button: "Replace disk",
    command: ({
      osd,
      path = "PATH",
      encrypt,
      addFirst,
    }: Osd & { readonly path?: string; readonly encrypt?: boolean; readonly addFirst?: boolean }) =>
      sh`microceph disk replace ${osd} ${path}` +
      (encrypt ? " --encrypt" : "") +
      // Adding first is the default for a working disk, but 0.4.0 needs the flag.
      (addFirst === undefined ? "" : addFirst ? " --add-first" : " --erase-first"),
  },
  recreateDisk: {
    noButton: "The page replaces a disk only with another disk.",
    command: ({ osd, path, withoutDb }: Osd & { readonly path: string; readonly withoutDb?: boolean }) =>
      sh`microceph disk replace ${osd} ${path} --erase-first` + (withoutDb ? " --without-db" : ""),
  },
  growDisks: {
    view: "disks",
    command: ({ osds }: { readonly osds: readonly number[] }) => `microceph disk grow ${osds.join(" ")}`,
  },
  restartSomeDisk: { ...cephTool, command: "microceph disk restart OSD" },
  replaceSomeDisk: { view: "disks", command: "microceph disk replace OSD PATH" },
  listDisks: { view: "disks", command: "microceph disk list" },
  listHostDisks: { ...terminalOnly, command: "microceph disk list --host-only" },
  setDiskClass: {
    ...terminalOnly,
    command: ({ name }: Named) => sh`microceph disk set-class OSD --class ${name}`,
  },
  showCapacity: { view: "disks", command: "microceph capacity" },
  previewDisk: { view: "disks", command: "microceph capacity --add NODE=SIZE" },
  useReserve: { button: "Allow deleting", command: "microceph capacity raise-full-ratio" },
  restoreReserve: { button: "Restore the reserve", command: "microceph capacity restore-full-ratio" },
  showJobs: { button: "Show progress", command: "microceph jobs list" },
  bench: { ...terminalOnly, command: "microceph bench" },

  // Pools and placement
  listPools: { ...terminalOnly, command: "microceph pool list" },
  removePool: { ...terminalOnly, command: "microceph pool remove POOL" },
  convertPools: {
    ...terminalOnly,
    command: ({ yes }: { readonly yes: boolean }) => `microceph pool convert${yes ? " --yes" : ""}`,
  },
  setReplicas: {
    ...terminalOnly,
    command: "microceph pool set-rf --size N POOL",
  },
  addCopy: {
    button: "Keep one more copy",
    command: ({
      size = 3,
      pools = ["POOL"],
    }: {
      readonly size?: number;
      readonly pools?: readonly string[];
    }) => `microceph pool set-rf --size ${size} ${pools.map(shellWord).join(" ")}`,
  },
  useAllClasses: { ...terminalOnly, command: "microceph pool set-class --default --class any" },
  widenFailureDomain: {
    ...terminalOnly,
    command: ({ yes }: { readonly yes: boolean }) =>
      `microceph cluster failure-domain set auto${yes ? " --yes" : ""}`,
  },
  setZone: {
    ...terminalOnly,
    command: ({ name, zone = "ZONE" }: Named & { readonly zone?: string }) =>
      sh`microceph cluster zone set ${name} ${zone} --yes`,
  },
  unsetZone: {
    ...terminalOnly,
    command: ({ name }: Named) => sh`microceph cluster zone reset ${name} --yes`,
  },
  listFileSystems: { ...terminalOnly, command: "microceph fs list" },

  // Members
  approveNode: { view: "nodes", command: ({ name }: Named) => sh`microceph mesh approve ${name}` },
  admitDenied: {
    button: "Admit",
    command: ({
      name,
    }: Named & { readonly id: string; readonly fingerprint: string; readonly windowOpen: boolean }) =>
      sh`microceph mesh approve ${name}`,
  },
  listNodes: { view: "nodes", command: "microceph mesh status" },
  addPeer: { ...terminalOnly, command: "microceph mesh add ADDRESS" },
  chooseCluster: { ...terminalOnly, command: "microceph mesh join CLUSTER" },
  setVoters: {
    ...terminalOnly,
    command: ({ handles }: { readonly handles: readonly string[] }) =>
      sh`microceph mesh setting set voters ${handles.join()}`,
  },
  endMaintenance: {
    button: "End maintenance",
    command: ({ member }: OnMember) => sh`microceph cluster maintenance exit ${member.name}`,
  },
  endSomeMaintenance: { view: "nodes", command: "microceph cluster maintenance exit NODE" },
  removeNode: {
    button: "Remove node",
    command: ({ member }: OnMember) => sh`microceph cluster remove ${member.name} --dead`,
  },
  takeBack: {
    button: "Take back",
    command: ({ member, missing }: OnMember & { readonly missing: readonly number[] }) =>
      sh`microceph cluster take-back ${member.name}` + (missing.length > 0 ? " --yes" : ""),
  },
  cancelShutdown: { button: "Start again", command: "microceph cluster shutdown --cancel" },
  rollOutPackage: { ...needsFiles, command: "microceph update run --package FILE" },
  checkForUpdate: { button: "Check now", command: "microceph update check" },
  runUpdate: { button: "Update", command: "microceph update run" },
  rebootCluster: { button: "Reboot nodes", command: "microceph cluster reboot --if-needed" },
  repeatReboot: {
    button: "Reboot nodes",
    command: (scope: RolloutScope) =>
      `microceph cluster reboot${scope.node === undefined ? "" : sh` ${scope.node}`}${rolloutOptions(scope)}`,
  },
  repeatUpdate: {
    button: "Update",
    command: (scope: RolloutScope) => `microceph update run${rolloutOptions(scope, " --reboot")}`,
  },
  repeatOwnUpdate: {
    ...needsFiles,
    command: (scope: RolloutScope) =>
      `microceph update run --package FILE${rolloutOptions(scope, " --reboot")}`,
  },
  undoUpdate: { button: "Undo the update", command: "microceph update run --undo" },
  cancelRollout: { button: "Dismiss", command: "microceph update run --cancel" },
  unholdUpdates: { button: "Allow updates", command: "microceph update unhold" },
  setUpdateSource: {
    noButton: "It decides whose packages the members trust, which only root may do.",
    command: "microceph update channel --source URL --key FILE",
  },
  usePublisher: {
    noButton: "It decides whose packages the members trust, which only root may do.",
    command: ({ location, keyFile }: { readonly location: string; readonly keyFile: string }) =>
      sh`microceph update channel --source ${location} --key ${keyFile}`,
  },
  declineUpdateSource: { ...terminalOnly, command: "microceph update channel --source none" },
  upgrade: { button: "Upgrade Ceph", command: "microceph cluster upgrade run" },
  checkUpgrade: { view: "system", command: "microceph cluster upgrade check" },
  bootstrapCeph: { ...terminalOnly, command: "microceph cluster bootstrap-ceph" },
  previewTakeOver: { ...terminalOnly, command: "microceph cluster take-over --dry-run" },
  restartAllDaemons: { ...terminalOnly, command: "microceph cluster upgrade run --all" },
  rotateKeys: { ...terminalOnly, command: "microceph cluster rotate-keys" },
  setEncryption: {
    ...terminalOnly,
    command: ({ name }: Named) => sh`microceph cluster encryption set ${name}`,
  },
  movePublicNetwork: { ...recovery, command: "microceph cluster network set --public SUBNET --move" },
  extendPublicNetwork: {
    ...terminalOnly,
    command: ({ network }: { readonly network: string }) =>
      sh`microceph cluster network set --public ${`${network},SUBNET`}`,
  },
  showMemory: { ...terminalOnly, command: "microceph memory" },
  previewRecovery: { ...recovery, command: "microceph cluster recover --dry-run" },
  previewMonitorRebuild: { ...recovery, command: "microceph cluster recover --monitors-from-osds --dry-run" },
  recoverRollback: { ...recovery, command: "microceph cluster recover --rolled-back" },
  recoverFileSystem: {
    ...recovery,
    command: ({ name }: Partial<Named>) =>
      `microceph cluster recover --file-system${name === undefined ? "" : sh` ${name}`}`,
  },
  listLostData: { ...recovery, command: "microceph cluster recover --lost-data" },
  giveUpData: {
    ...recovery,
    command: ({ name }: Named) => sh`microceph cluster recover --lost-data ${name} --yes-i-really-mean-it`,
  },
  acceptLoss: { ...recovery, command: "microceph cluster recover --accept-loss" },
  giveUpDisk: {
    ...recovery,
    command: ({ osd }: Osd) => `microceph disk remove ${osd} --force --yes-i-really-mean-it`,
  },
  restoreState: { ...recovery, command: "microceph cluster restore FILE" },
  resetNode: {
    ...recovery,
    command: ({ keepDisks }: { readonly keepDisks: boolean }) =>
      `microceph cluster reset${keepDisks ? " --keep-disks" : ""}`,
  },
  unblockNode: { ...recovery, command: "microceph cluster unblock" },

  // Services and clients
  cancelJob: {
    ...terminalOnly,
    command: ({ job }: { readonly job: string }) => sh`microceph jobs cancel ${job}`,
  },
  showJob: {
    button: "Show details",
    command: ({ id, member }: FailedJob) => sh`microceph jobs show ${id.slice(0, 8)} --target ${member.name}`,
  },
  dismissJob: {
    button: "Dismiss",
    command: ({ id, member }: FailedJob) =>
      sh`microceph jobs cancel ${id.slice(0, 8)} --target ${member.name}`,
  },
  repeatImport: {
    button: "Continue the import",
    command: ({ name, member, needsKey }: Named & OnMember & { readonly needsKey?: boolean }) =>
      sh`microceph share import ${name} --target ${member.name} --yes` +
      (needsKey ? " --ssh-key-file FILE" : ""),
  },
  restartService: {
    button: "Restart service",
    command: ({ service, member }: OnMember & { readonly service: string }) =>
      sh`microceph restart ${service} --target ${member.name}`,
  },
  explain: {
    button: "Show why",
    command: ({ subject }: { readonly subject: string }) => sh`microceph explain ${subject}`,
  },
  enableDaemon: {
    ...terminalOnly,
    command: ({ name, node }: Named & { readonly node?: string }) =>
      node === undefined ? sh`microceph enable ${name}` : sh`microceph enable ${name} --target ${node}`,
  },
  restartSmb: { ...terminalOnly, command: "microceph restart smb" },
  addGateway: { ...terminalOnly, command: "microceph enable rgw --count 2" },
  serviceHelp: { ...help, command: ({ name }: Named) => sh`microceph enable ${name} --help` },
  fixVirtualIp: {
    ...terminalOnly,
    command: ({ address }: { readonly address: string }) => sh`microceph enable ingress --vip ${address}`,
  },
  replaceVirtualIp: { button: "Get another address", command: "microceph enable ingress --vip auto" },
  ingressWithoutNfs: {
    ...terminalOnly,
    command: "microceph enable ingress --service rgw --service dashboard",
  },
  nfsAtVirtualIp: { ...terminalOnly, command: "microceph enable nfs --cluster-id NAME --follow-vip" },
  listExports: { view: "shares", command: "microceph nfs export list" },
  removeExport: { view: "shares", command: ({ name }: Named) => sh`microceph nfs export remove ${name}` },
  offerShare: {
    view: "shares",
    command: ({ name, options = "--smb true" }: Named & { readonly options?: string }) =>
      `${sh`microceph share set ${name}`} ${options}`,
  },
  renameShare: { view: "shares", command: ({ name }: Named) => sh`microceph share rename ${name} NAME` },
  createHomeFolders: { view: "users", command: "microceph share home-folders true" },
  emptyRecycleBin: { view: "shares", command: "microceph share empty-bin NAME" },
  emptyBinOf: {
    button: "Empty recycle bin",
    command: ({ name }: Named) => sh`microceph share empty-bin ${name} --yes-i-really-mean-it`,
  },
  showShareUsage: {
    button: "What takes the space",
    command: ({ name }: Named) => sh`microceph share usage ${name}`,
  },
  raiseShareQuota: {
    button: "Change quota",
    command: ({ name, size }: Named & { readonly size: string }) =>
      sh`microceph share set ${name} --quota ${size}`,
  },
  raiseBucketQuota: {
    button: "Change quota",
    command: ({ name, options = "--quota none" }: Named & { readonly options?: string }) =>
      `${sh`microceph s3 bucket set ${name}`} ${options}`,
  },
  abortUploads: {
    button: "Delete unfinished uploads",
    command: ({ name }: Named) => sh`microceph s3 bucket abort-uploads ${name} --yes-i-really-mean-it`,
  },
  setPassword: {
    button: "Change password",
    command: ({ name }: Named) => sh`microceph user set-password ${name}`,
  },
  setSomePassword: { view: "users", command: "microceph user set-password NAME" },
  resetAccount: {
    button: "Reset password",
    command: ({ name }: Named) => sh`microceph account set-password ${name}`,
  },
  setLanName: { ...terminalOnly, command: "microceph name set NAME" },
  disableLanName: { ...terminalOnly, command: "microceph disable name" },
  connectClient: {
    view: "clients",
    command: ({ kind, name }: Client) => sh`microceph connect ${kind} ${name}`,
  },
  narrowClient: {
    ...terminalOnly,
    command: ({ kind, name }: Client) => sh`microceph connect ${kind} ${name} --narrow`,
  },
  widenClient: {
    ...terminalOnly,
    command: ({ kind, name, fs }: Client & { readonly fs: string }) =>
      sh`microceph connect ${kind} ${name} --fs ${fs}`,
  },
  removeClient: { view: "clients", command: ({ name }: Named) => sh`microceph connect remove ${name}` },
  keepOlderKey: { ...terminalOnly, command: "microceph client keep-older NAME" },
  rekeyClient: { ...terminalOnly, command: "microceph client rekey NAME" },
  setGatewayOption: {
    ...terminalOnly,
    command: ({ name }: Named) => sh`microceph cluster config set ${name} VALUE --section client.rgw`,
  },
  renewGatewayCertificate: { ...terminalOnly, command: "microceph enable rgw --https" },
  setGatewayCertificate: {
    ...needsFiles,
    command: "microceph certificate set rgw --ssl-certificate FILE --ssl-private-key FILE",
  },
  setPageCertificate: {
    ...needsFiles,
    command: "microceph ui --ssl-certificate FILE --ssl-private-key FILE",
  },
  servePage: { ...terminalOnly, command: "microceph ui" },
  replaceAuthority: {
    noButton: "Every browser then distrusts the page, so the page offers it only next to that warning.",
    command: "microceph certificate authority --replace",
  },

  // Protection and alerts
  runBackup: { view: "backups", command: ({ name }: Named) => sh`microceph backup run ${name}` },
  addBackupDisk: { view: "backups", command: "microceph backup target add NAME PATH" },
  removeBackupTarget: {
    view: "backups",
    command: ({ name }: Named) => sh`microceph backup target remove ${name}`,
  },
  removeBackupDisk: {
    view: "backups",
    command: ({ name, disk }: Named & { readonly disk: string }) =>
      sh`microceph backup target remove ${name} --disk ${disk}`,
  },
  confirmKeep: {
    view: "backups",
    command: ({ name, keep }: Named & { readonly keep: string }) =>
      sh`microceph backup target set ${name} --keep ${keep} --yes`,
  },
  switchBackupLayout: {
    view: "backups",
    command: ({ name }: Named) => sh`microceph backup target set ${name} --layout parts`,
  },
  keepBackupLayout: {
    ...terminalOnly,
    command: ({ name }: Named) => sh`microceph backup target set ${name} --layout single`,
  },
  addBackupTargetAgain: {
    view: "backups",
    command: ({ name, kind, url }: Client & { readonly url: string }) =>
      sh`microceph backup target add ${name} ${url}` + (kind === "s3" ? " --access-key KEY" : ""),
  },
  setBackupCredentials: {
    button: "Change credentials",
    command: ({ name }: Named) => sh`microceph backup target set-credentials ${name} --access-key KEY`,
  },
  acceptHostKey: {
    button: "Review the host key",
    command: ({ name, key }: Named & { readonly key: string }) =>
      sh`microceph backup target accept-host-key ${name} ${key}`,
  },
  forgetBackups: {
    ...terminalOnly,
    command: ({ name }: Named) => sh`microceph backup forget SOURCE --from ${name}`,
  },
  setBackupPassphrase: {
    ...terminalOnly,
    command: ({ name }: Named) => sh`microceph backup target set-passphrase ${name}`,
  },
  removeImage: {
    view: "images",
    command: ({ name }: Named, { snap }: Shell) =>
      `${snap === undefined ? "" : `${snap}.`}${sh`rbd rm ${name}`}`,
  },
  removeDirectory: {
    ...terminalOnly,
    command: ({ fs, path }: Directory) =>
      // The members of one cluster can have different architectures.
      `d=$(mktemp -d) && if command -v ceph-fuse; then ${sh`ceph-fuse --client_fs ${fs} "$d"`}; ` +
      `else ${kernelMountCommand(fs, '"$d"')}; fi && ${sh`rm -rf "$d"${path}`}; umount "$d"`,
  },
  verifyBackup: { view: "backups", command: ({ name }: Named) => sh`microceph backup verify ${name}` },
  listSnapshots: { view: "snapshots", command: ({ name }: Named) => sh`microceph snapshot list ${name}` },
  setSnapshotPolicy: {
    view: "snapshots",
    command: ({ name, keep }: Named & { readonly keep: string }) =>
      sh`microceph snapshot policy set ${name} --keep ${keep}`,
  },
  removeSnapshotPolicy: {
    view: "snapshots",
    command: ({ name }: Named) => sh`microceph snapshot policy remove ${name}`,
  },
  listBackups: { view: "backups", command: "microceph backup list" },
  restoreHeldBackup: {
    view: "backups",
    command: ({ name }: Named) => sh`microceph backup restore ${`share:${name}`} --as NAME`,
  },
  restoreFolder: {
    button: "Restore the folder",
    command: ({ name, snapshot, folder }: Named & { readonly snapshot: string; readonly folder: string }) =>
      sh`microceph snapshot restore ${name} ${snapshot} ${folder.replace(/^-/, "./-")} --in-place`,
  },
  expectMassChanges: {
    button: "Stop these alerts",
    command: ({ name }: Named) => sh`microceph share set ${name} --expect-mass-changes true`,
  },
  verifyWholeBackup: { ...terminalOnly, command: "microceph backup verify --all" },
  restoreMissing: { ...terminalOnly, command: "microceph backup restore" },
  restoreLoss: {
    noButton: "The command also finds the last backup in which the data is intact.",
    command: ({ name, from, path }: Named & { readonly from: string; readonly path?: string }) =>
      sh`microceph backup restore ${name} --from ${from}` + (path === undefined ? "" : sh` --path ${path}`),
  },
  restoreShare: {
    button: "Restore the share",
    command: ({ name, snapshot }: Named & { readonly snapshot: string }) =>
      sh`microceph snapshot restore ${name} ${snapshot} --in-place --delete`,
  },
  releaseHolds: {
    button: "Release holds",
    command: ({ name }: Named) => sh`microceph snapshot release ${name} --yes-i-really-mean-it`,
  },
  releaseRemovedHolds: {
    button: "Release holds",
    command: ({ name }: Named) => sh`microceph snapshot release ${name} --removed --yes-i-really-mean-it`,
  },
  purgeSnapshots: { button: "Delete snapshots", command: "microceph snapshot purge" },
  importRemote: { ...terminalOnly, command: "microceph remote import SITE TOKEN --local-name NAME" },
  demoteImage: {
    ...cephTool,
    command: ({ name }: Named, { snap }: Shell) =>
      `${snap === undefined ? "" : `${snap}.`}${sh`rbd mirror image demote ${name}`}`,
  },
  mirrorByJournal: {
    ...terminalOnly,
    command: ({ name, site }: Named & Site) => sh`microceph replication enable rbd ${name} --remote ${site}`,
  },
  mirrorBySnapshots: {
    ...terminalOnly,
    command: ({ name, site, schedule, yes }: Named & Site & Scheduled & { readonly yes?: boolean }) =>
      sh`microceph replication enable rbd ${name} --remote ${site} --type snapshot --schedule ${schedule}` +
      (yes ? " --yes-i-really-mean-it" : ""),
  },
  scheduleMirror: {
    ...terminalOnly,
    command: ({ name, schedule }: Named & Scheduled) =>
      sh`microceph replication configure rbd ${name} --schedule ${schedule}`,
  },
  resyncImage: {
    ...terminalOnly,
    command: ({ name, yes }: Named & { readonly yes?: boolean }) =>
      sh`microceph replication resync rbd ${name} --yes-i-really-mean-it` + (yes ? " --yes" : ""),
  },
  stopMirroringImage: {
    ...terminalOnly,
    command: ({ name }: Named) => sh`microceph replication disable rbd ${name}`,
  },
  mirrorSubvolume: {
    ...terminalOnly,
    command: ({ fs, path, site }: Directory & Site) =>
      sh`microceph replication enable cephfs --volume ${fs} --remote ${site} --dir-path ${path} --yes`,
  },
  stopMirroringDirectory: {
    ...terminalOnly,
    command: ({ fs, path }: Directory) =>
      sh`microceph replication disable cephfs --volume ${fs} --dir-path ${path}`,
  },
  testAlert: { view: "alerts", command: ({ name }: Named) => sh`microceph alert test ${name}` },
  removeAlert: { view: "alerts", command: ({ name }: Named) => sh`microceph alert remove ${name}` },
  endSilence: { view: "alerts", command: "microceph alert silence off" },

  // Ceph's own tool
  acknowledgeCrashes: {
    button: "Acknowledge",
    command: (_: object, { ceph }: Shell) => `${ceph} crash archive-all`,
  },
  repairCopies: {
    button: "Repair copies",
    // A long list is repaired in parts: the incident then names the remaining groups.
    command: ({ groups }: { readonly groups: readonly string[] }, { ceph }: Shell) =>
      groups.length === 1
        ? `${ceph} pg repair ${groups[0]}`
        : `for pg in ${groups.slice(0, 64).join(" ")}; do ${ceph} pg repair $pg; done`,
  },
  removeRemains: {
    ...cephTool,
    command: (
      { osds, group }: { readonly osds: readonly number[]; readonly group: string },
      { ceph }: Shell,
    ) => [...osds.map((osd) => `microceph disk restart ${osd}`), `${ceph} pg repair ${group}`].join(" && "),
  },
  ceph: {
    ...cephTool,
    // Each entry has the arguments of one call, quoted for a shell.
    command: ({ calls }: { readonly calls: readonly string[] }, { ceph }: Shell) =>
      calls.map((call) => `${ceph} ${call}`).join(" && "),
  },
  rbd: {
    ...cephTool,
    // The arguments are quoted for a shell.
    command: ({ call }: { readonly call: string }, { snap }: Shell) =>
      `${snap === undefined ? "" : `${snap}.`}rbd ${call}`,
  },

  // The host
  restartDaemon: {
    ...onHost,
    command: (_: object, { snap }: Shell) =>
      snap === undefined ? "systemctl restart microcephd" : `snap restart ${snap}.daemon`,
  },
  showDaemonLog: {
    ...onHost,
    // A pager would cut off the long line with the hint.
    command: (_: object, { snap }: Shell) =>
      snap === undefined ? "journalctl -u microcephd -n 30 --no-pager" : `snap logs -n=30 ${snap}.daemon`,
  },
  connectSleepConfig: { ...onHost, command: ({ name }: Named) => sh`snap connect ${name}:sleep-config` },
  holdSnap: { ...onHost, command: ({ name }: Named) => sh`snap refresh --hold ${name}` },
  refreshSnap: { ...onHost, command: ({ name }: Named) => sh`snap refresh ${name}` },
  revertSnap: { ...onHost, command: ({ name }: Named) => sh`snap revert ${name}` },
  synchroniseClock: {
    ...onHost,
    // chrony replaces systemd-timesyncd. It corrects a large difference at once only when it starts.
    command: "apt-get install --yes chrony && systemctl enable chrony && systemctl restart chrony",
  },
  listHostKeys: { ...onHost, command: "cat /etc/ssh/ssh_host_*_key.pub | ssh-keygen -lf -" },
  updateAuthorities: { ...onHost, command: "update-ca-certificates" },
  showFreeSpace: { ...onHost, command: "df -h" },
  showListeners: { ...onHost, command: "ss -ltnp" },
  showOutOfMemory: { ...onHost, command: "journalctl -k --grep oom" },
  disableLink: { ...onHost, command: ({ name }: Named) => sh`ip link set ${name} down` },
} as const satisfies Record<string, Declared>;

type Table = typeof remedies;
export type RemedyKind = keyof Table;

type ArgsOf<Kind extends RemedyKind> = Table[Kind]["command"] extends (
  args: infer Args,
  shell: Shell,
) => string
  ? Args
  : object;

/** Something to do about a condition. It is plain data, so the API can send it to the page. */
export type Remedy<Kinds extends RemedyKind = RemedyKind> = {
  [Kind in Kinds]: { readonly kind: Kind; readonly args: ArgsOf<Kind> };
}[Kinds];

/** The remedies that the page performs itself, each with a button of its own. */
export type ButtonKind = {
  [Kind in RemedyKind]: Table[Kind] extends { readonly button: string } ? Kind : never;
}[RemedyKind];

/** The kind of a remedy, and its arguments if it needs any. */
export type RemedyCall = {
  [Kind in RemedyKind]: object extends ArgsOf<Kind> ? [Kind, ArgsOf<Kind>?] : [Kind, ArgsOf<Kind>];
}[RemedyKind];

export function remedy(...[kind, args = {}]: RemedyCall): Remedy {
  return { kind, args } as Remedy;
}

/** `snap` is undefined outside of a snap. */
export function commandOf({ kind, args }: Remedy, snap?: string): string {
  const { command }: Declared = remedies[kind];
  const shell = { ceph: snap === undefined ? "ceph" : `${snap}.ceph`, snap };
  return typeof command === "string" ? command : command(args as never, shell);
}

/** `view` is set if the button is a link. Null if the page has no button for the remedy. */
export function buttonOf({ kind, args }: Remedy): { readonly label: string; readonly view?: View } | null {
  const declared: Declared = remedies[kind];
  if (!("view" in declared)) return "button" in declared ? { label: declared.button } : null;
  const view = typeof declared.view === "string" ? declared.view : declared.view(args as never);
  return { label: `Go to ${viewTitles[view]}`, view };
}
