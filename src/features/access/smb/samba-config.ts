import { dirname } from "node:path";
import { configText } from "#ceph/config/config-text.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Account } from "#features/access/users/accounts.ts";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import { versionsDirectory } from "#features/storage/share-volumes/previous-versions.ts";
import { fileOwnerId, idOfShare } from "#features/storage/share-volumes/stored-shares.ts";
import { fileOwnerName } from "#features/storage/share-volumes/user-names.ts";
import { auditPrefix } from "./changes/audit-log.ts";
import type { ServedShare } from "./served.ts";
import type { SmbSettings } from "./spec.ts";

/** An account with the hash of its password. */
export interface Login extends Account {
  readonly hash: string;
}

export interface SambaHost {
  /** The gateway's Ceph user, without `client.`. */
  readonly cephUser: string;
  readonly cephConf: string;
  /** The directory for Samba's databases and sockets. */
  readonly work: string;
  readonly smbpasswd: string;
  /** False with the bundled runtime of an earlier version, which lacks the module `shadow_copy2`. */
  readonly hasShadowCopy: boolean;
  /** Whether the runtime has our module `microceph`, without which `ceph_new` does not work. */
  readonly hasOwnModule: boolean;
  /** False with the bundled runtime of an earlier version, which lacks the modules `catia` and `recycle`. */
  readonly hasCatiaAndRecycle: boolean;
  /** The file to which `full_audit` logs; null if this Samba lacks that module, which would fail every connection. */
  readonly changeLog: string | null;
  readonly log: string;
  /** The pipe to which Samba logs failed sign-ins (see host/failed_sign_ins.py). */
  readonly signInPipe: string;
  readonly maxConnections: number;
}

/** Samba counts its helpers `notifyd` and `cleanupd` among the processes that it limits. */
export const helperProcesses = 2;

/**
 * NFS clients can store the characters `" * : < > ? \ |`, for which Samba would show a scrambled name. SMB clients see a
 * similar character instead. A stored name with one of those cannot be opened by SMB, so they are very rare ones.
 */
const lookalikes =
  "0x22:0x301e,0x2a:0xfe61,0x3a:0xfe55,0x3c:0xfe64,0x3e:0xfe65,0x3f:0xfe56,0x5c:0xfe68,0x7c:0xffe8";

/** The file from which our module reads how to correct a share's free space (free-space.ts). */
export function spaceFile(work: string, share: Pick<ServedShare, "name" | "id">): string {
  return `${work}/space/${idOfShare(share)}`;
}

type Parameters = Readonly<Record<string, string | number>>;

/** Samba expands `%` in most values, and joins a line that ends with a backslash to the next one (smb.conf(5)). */
function section(name: string, parameters: Parameters): string[] {
  const unsafe = [name, ...Object.values(parameters)].map(String).find((text) => /[%\\[\]";]/.test(text));
  if (unsafe !== undefined)
    throw new MicrocephError("USAGE", `this text is not valid in smb.conf: ${JSON.stringify(unsafe)}`);
  return [`[${name}]`, ...Object.entries(parameters).map(([key, value]) => `\t${key} = ${value}`.trimEnd())];
}

/** Renders smb.conf. It names its own directories throughout, so that another Samba on the host is not disturbed. */
export function sambaConfig(
  settings: SmbSettings,
  shares: readonly ServedShare[],
  host: SambaHost,
  withdrawn: readonly string[] = [],
): string {
  return configText([
    "# Written by microcephd; changes here are overwritten.",
    ...section("global", globalParameters(settings, host)),
    `\tfull_audit:prefix = ${auditPrefix}`,
    ...shares.flatMap((share) => section(share.name, shareParameters(settings, share, host))),
    // If a share had no section, smbd would admit clients by the share's former section until its last connection ends.
    ...withdrawn.flatMap((name) => section(name, { available: "no" })),
  ]);
}

function globalParameters({ serverName, port }: SmbSettings, host: SambaHost): Parameters {
  const { work, smbpasswd } = host;
  return {
    "server role": "standalone server",
    "netbios name": serverName,
    "server string": "MicroCeph Mesh",
    "smb ports": port,
    "server min protocol": "SMB2_02",
    // With several channels, a client would learn the host's own addresses and bypass the virtual IP.
    "server multi channel support": "no",
    "disable netbios": "yes",
    // Only SMB1 uses this character set, and the bundled runtime has no converter for the default.
    "dos charset": "ASCII",
    "multicast dns register": "no",
    // For a DFS request, smbd looks the server's name up in the DNS, which blocks the client while the router is off.
    "host msdfs": "no",
    "map to guest": "never",
    "restrict anonymous": 2,
    "access based share enum": "yes",
    "passdb backend": `smbpasswd:${smbpasswd}`,
    // A password that a client changed would be lost at the next update, so every new password is rejected.
    "check password script": "/bin/false",
    "load printers": "no",
    "disable spoolss": "yes",
    "printcap name": "/dev/null",
    "usershare max shares": 0,
    "private dir": `${work}/private`,
    "lock directory": `${work}/lock`,
    "state directory": `${work}/state`,
    "cache directory": `${work}/cache`,
    "pid directory": `${work}/pid`,
    "ncalrpc dir": `${work}/rpc`,
    "winbindd socket directory": `${work}/winbindd`,
    "log file": host.log,
    "log level": `0 auth_audit:2@${host.signInPipe}${host.changeLog === null ? "" : ` full_audit:1@${host.changeLog}`}`,
    // In KiB. Samba rotates its log itself, also while microcephd is stopped.
    "max log size": 8192,
    // With Linux's defaults, the connection of a laptop that went to sleep would count for more than two hours.
    "socket options": "TCP_NODELAY TCP_KEEPIDLE=300 TCP_KEEPINTVL=30 TCP_KEEPCNT=10",
    "max smbd processes": host.maxConnections + helperProcesses,
    "enable core files": "no",
    // After a crash, Samba's own exit would remove the admin socket by which dead-sessions.ts finds the process.
    "panic action": "kill -KILL $PPID",
    // macOS would otherwise change the Unix modes of files, and lock other users out.
    "fruit:nfs_aces": "no",
    "full_audit:success": "renameat unlinkat",
    "full_audit:failure": "none",
    "full_audit:syslog": "no",
  };
}

/** Every parameter is always written, because a running smbd keeps the previous value of one that is omitted. */
function shareParameters({ isUnencrypted }: SmbSettings, share: ServedShare, host: SambaHost): Parameters {
  const { cephUser, cephConf, hasShadowCopy, hasOwnModule, hasCatiaAndRecycle } = host;
  const ceph = hasOwnModule ? "ceph_new" : "ceph";
  const versions = hasShadowCopy ? "shadow_copy2" : "ceph_snapshots";
  // Between these two, the audit sees no stream, and sees a move into the bin as the deletion that it is.
  const audit = host.changeLog !== null && "full_audit";
  const streamsAndBin = ["streams_xattr", audit, hasCatiaAndRecycle && share.hasRecycleBin && "recycle"];
  const mapsNames = hasCatiaAndRecycle && share.isWrittenByNfs;
  const modules = [
    // A Mac decides about Apple's extensions at the first share that it opens, so all shares have them.
    "fruit",
    // catia must translate the path that is built for a previous version, and hides the streams of a module above it.
    ...(mapsNames ? [versions, "catia", ...streamsAndBin] : [...streamsAndBin, versions]),
    hasOwnModule && (share.isWrittenByNfs && share.writers.length > 0 ? "microceph:one-owner" : "microceph"),
    ceph,
  ];
  const { writers, readers, timeMachine, quotaBytes } = share;
  return {
    path: share.path,
    available: "yes",
    "vfs objects": modules.filter(Boolean).join(" "),
    "catia:mappings": lookalikes,
    "recycle:repository": recycleBinName,
    "recycle:keeptree": "yes",
    "recycle:versions": "yes",
    "recycle:directory_mode": "0755",
    "recycle:exclude": "~$* .~lock.*# .DS_Store Thumbs.db",
    "shadow:mountpoint": dirname(share.path),
    "shadow:snapdir": versionsDirectory(share),
    [`${ceph}:config_file`]: cephConf,
    [`${ceph}:filesystem`]: share.fs,
    [`${ceph}:user_id`]: cephUser,
    "kernel share modes": "no",
    "posix locking": "no",
    // Samba cannot recall a client's cache when NFS changes a file.
    oplocks: share.isWrittenByNfs ? "no" : "yes",
    // With a durable handle, a client could reclaim a lease from before NFS gained write access.
    "durable handles": share.isWrittenByNfs ? "no" : "yes",
    // Windows refuses to rename a directory with open files. Without directory leases, Samba's default allows it.
    "strict rename": "yes",
    "valid users": [...writers, ...readers].join(" "),
    "read only": "yes",
    "write list": writers.join(" "),
    // `required` would refuse SMB 2, which scanners and list-share.ts speak. As a global parameter, `desired` would break
    // the anonymous first attempt of a file manager, which then would not ask for a password.
    "server smb encrypt": isUnencrypted ? "default" : "desired",
    "hosts allow": share.clients.join(" "),
    // Access is granted for a whole share, so all files have one owner and no permissions of their own.
    "force user": fileOwnerName,
    "nt acl support": "no",
    // Samba derives access rights from the mode, and grants full access to a file only if its owner may execute it.
    "create mask": "0744",
    "force create mode": "0700",
    "acl allow execute always": "yes",
    "directory mask": "0755",
    "map archive": "no",
    "fruit:metadata": "stream",
    // By default, fruit refuses every name that begins with `._`, and with it the resource forks in subdirectories.
    "fruit:veto_appledouble": "no",
    // By default, fruit rewrites such a file when a Mac opens the file that it belongs to.
    "fruit:convert_adouble": "no",
    "fruit:time machine": timeMachine ? "yes" : "no",
    // This limit replaces Ceph's figures, which include the quota only with `ceph_new`.
    "fruit:time machine max size": (timeMachine && !hasOwnModule && quotaBytes) || 0,
    "microceph:space file": spaceFile(host.work, share),
  };
}

/**
 * In a list of users, Samba reads a name such as `s-1-1-0` as a SID, and that one stands for everybody. Such a user is
 * listed by the SID of their Unix user instead.
 */
export function withUnambiguousUsers(share: ServedShare, accounts: readonly Account[]): ServedShare {
  const listed = (name: string): string =>
    /^s-\d/.test(name) ? `S-1-22-1-${accounts.find((one) => one.name === name)?.uid ?? 0}` : name;
  return { ...share, writers: share.writers.map(listed), readers: share.readers.map(listed) };
}

/** Renders Samba's password file (smbpasswd(5)). The obsolete LAN Manager hash is left unset. */
export function smbpasswdFile(logins: readonly Login[]): string {
  const unset = "X".repeat(32);
  return configText([
    // `force user` requires an account. This one is disabled and has no password.
    `${fileOwnerName}:${fileOwnerId}:${unset}:${unset}:[DU         ]:LCT-00000001:`,
    ...logins.map(({ name, uid, hash, passwordSetAt }) => {
      const seconds = Math.floor(Date.parse(passwordSetAt) / 1000);
      return `${name}:${uid}:${unset}:${hash}:[UX         ]:LCT-${seconds.toString(16).padStart(8, "0")}:`;
    }),
  ]);
}

/** The users that Samba sees in place of the host's (passwd(5), nss_wrapper(1)). */
export function passwdFile(accounts: readonly Account[]): string {
  const users: readonly (readonly [string, number, number])[] = [
    ["root", 0, 0],
    ["nobody", 65_534, 65_534],
    [fileOwnerName, fileOwnerId, fileOwnerId],
    ...accounts.map(({ name, uid }) => [name, uid, fileOwnerId] as const),
  ];
  return configText(users.map(([name, uid, gid]) => `${name}:x:${uid}:${gid}::/nonexistent:/bin/false`));
}

/** The groups that Samba sees in place of the host's (group(5)). */
export const groupFile = configText([
  "root:x:0:",
  "nogroup:x:65534:",
  `${fileOwnerName}-files:x:${fileOwnerId}:`,
]);
