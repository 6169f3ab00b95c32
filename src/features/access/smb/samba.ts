import { existsSync } from "node:fs";
import { mkdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { z } from "zod";
import { smbdCommand } from "#ceph/command/smbd-command.ts";
import { checkSocketLengths } from "#ceph/config/ceph-paths.ts";
import { writeIfChanged } from "#ceph/config/write-conf.ts";
import { type DaemonDeps, daemonEnvironment, daemonPid, unitName } from "#ceph/daemons/deps.ts";
import { orDiskFull } from "#ceph/daemons/disk-full.ts";
import { removeKeyedDaemon } from "#ceph/daemons/keyed-daemon.ts";
import { readPersisted } from "#ceph/daemons/persisted-settings.ts";
import { childrenOf, signalProcess } from "#ceph/runner/processes.ts";
import type { UnitSpec } from "#ceph/runner/runner.ts";
import { UnitDirectory } from "#ceph/runner/unit-directory.ts";
import type { Package } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type Account, account } from "#features/access/users/accounts.ts";
import { say, withCommand } from "#health/text.ts";
import type { Handle } from "#ids/ids.ts";
import { hasPackage, missingPackages } from "#node/services/service-packages.ts";
import { endOf } from "#process/end-of-file.ts";
import { ifProcessVisible } from "#process/process-status.ts";
import { inLibraries, runtimeFor } from "#process/runtime.ts";
import { isSnap } from "#process/snap.ts";
import { waitUntil } from "#process/wait-until.ts";
import { affectedConnections, affectedSessions, type Closing, hasConnections } from "./changed-rights.ts";
import { connectionLimit } from "./connection-limit.ts";
import type { SambaRecords } from "./contract.ts";
import { emptiesFiles } from "./overwrite-fault.ts";
import {
  groupFile,
  helperProcesses,
  passwdFile,
  sambaConfig,
  smbpasswdFile,
  withUnambiguousUsers,
} from "./samba-config.ts";
import { servedShare, withoutWriters } from "./served.ts";
import { processesOfOthers } from "./sessions.ts";
import { type SmbSettings, smbSettings, smbUser } from "./spec.ts";

const programTimeoutMs = 20_000;
const messagesAtOnce = 8;

export const sambaPackages: readonly Package[] = [
  { name: "samba", binary: "smbd" },
  { name: "samba-vfs-ceph", files: inLibraries("samba/vfs/ceph.so") },
  { name: "libnss-wrapper", files: inLibraries("libnss_wrapper.so") },
];

export const ntHashText = z.string().regex(/^[0-9A-F]{32}$/);

/** What the gateway needs to start at boot from the local disk alone. */
const storedSchema = z.object({
  settings: smbSettings,
  shares: z.array(servedShare),
  /** Present until an update has closed its connections. Clients may still be connected under any of these definitions. */
  formerShares: z
    .object({ confirmed: z.array(servedShare), attempted: z.array(servedShare) })
    .exactOptional(),
  logins: z.array(account.extend({ hash: ntHashText })),
  maxConnections: z.int().positive().default(connectionLimit(0)),
  /** True if the Samba that was started can empty files. Nobody may then write, whatever `shares` allows. */
  isReadOnly: z.boolean().optional(),
});
export type StoredSamba = z.output<typeof storedSchema>;

export type SambaNode = DaemonDeps & { readonly handle: Handle };
type Located = Pick<SambaNode, "paths" | "handle">;

function files({ paths, handle }: Located) {
  const home = paths.dataDir("smb", handle);
  // smbd reads the users while it acts as one of them, so they cannot be in `home`, which only root can enter.
  const work = join(paths.data, "smb", "samba");
  return {
    stored: join(home, "server.json"),
    keyring: join(home, "keyring"),
    smbpasswd: join(home, "smbpasswd"),
    work,
    signInPipe: join(work, "sign-ins"),
    signInLog: join(paths.logs, "smb-failed-sign-ins.log"),
    log: join(paths.logs, "smb.log"),
    // This outlives the gateway until its contents are delivered, and only root can enter its directory.
    changeLog: join(paths.data, "smb", "changes", "log"),
    mismatch: join(work, "lock", "microceph-mismatch"),
    config: join(work, "smb.conf"),
    passwd: join(work, "passwd"),
    group: join(work, "group"),
  };
}

/** The directory with Samba's configuration and databases. */
export function workDirectory(node: Located): string {
  return files(node).work;
}

/** Samba's log of deletions and renames. */
export function changeLog(node: Located): string {
  return files(node).changeLog;
}

export async function hasAuditModule(node: SambaNode): Promise<boolean> {
  return hasModuleIn(await sambaRuntime(node), "full_audit");
}

/** Throws MISSING_PROGRAM or PATH_TOO_LONG if this node cannot run the gateway. */
export function checkSamba(node: Located): void {
  const missing = missingPackages([{ type: "smb", packages: sambaPackages }]).filter((name) =>
    sambaPackages.some((one) => one.name === name),
  );
  if (missing.length > 0) {
    throw new MicrocephError(
      "MISSING_PROGRAM",
      `${node.handle} cannot run the SMB gateway until Samba is installed. On that member, run: apt-get install ${missing.join(" ")}`,
    );
  }
  if (isSnap() && !hasPackage({ name: "libuid-wrapper", files: inLibraries("libuid_wrapper.so") })) {
    throw new MicrocephError(
      "MISSING_PROGRAM",
      `${node.handle} still uses the programs of an earlier snap, which cannot run the SMB gateway`,
      { hint: say`check for an upgrade${withCommand("checkUpgrade")}` },
    );
  }
  checkSocketLengths([join(files(node).work, "private/msg.sock/4194304")]);
}

const lastStored = new Map<string, StoredSamba>();

/** Null if this node has no gateway. Throws STATE_CORRUPT. */
export function readStored(node: Located): Promise<StoredSamba | null> {
  return readPersisted(files(node).stored, storedSchema, lastStored);
}

export async function writeStored(node: Located, stored: StoredSamba): Promise<void> {
  await writeIfChanged(files(node).stored, `${JSON.stringify(stored)}\n`, 0o600);
}

/** Writes the files that Samba reads. Returns the names of the shares whose recycle bin this Samba cannot provide. */
export async function configureSamba(
  node: SambaNode,
  { settings, shares, logins, maxConnections, isReadOnly }: StoredSamba,
  withdrawn: readonly string[] = [],
): Promise<string[]> {
  const { work, config, passwd, group, smbpasswd, log, signInPipe } = files(node);
  for (const name of ["", "lock", "state", "cache", "pid", "rpc", "space"])
    await mkdir(join(work, name), { recursive: true, mode: 0o755 });
  for (const directory of [join(work, "private"), dirname(changeLog(node))])
    await mkdir(directory, { recursive: true, mode: 0o700 });
  const runtime = await sambaRuntime(node);
  const hasModule = (name: string): boolean => hasModuleIn(runtime, name);
  const host = {
    cephUser: smbUser(node.handle),
    cephConf: node.paths.cephConf,
    work,
    smbpasswd,
    log,
    signInPipe,
    changeLog: hasModule("full_audit") ? changeLog(node) : null,
    hasShadowCopy: hasModule("shadow_copy2"),
    hasOwnModule: hasModule("microceph"),
    hasCatiaAndRecycle: hasModule("catia") && hasModule("recycle"),
    maxConnections,
  };
  await writeIfChanged(group, groupFile, 0o644);
  await writeIfChanged(passwd, passwdFile(logins), 0o644);
  await writeIfChanged(smbpasswd, smbpasswdFile(logins), 0o600);
  const served = shares.map((one) => withUnambiguousUsers(isReadOnly ? withoutWriters(one) : one, logins));
  await writeIfChanged(config, sambaConfig(settings, served, host, withdrawn), 0o644);
  return shares.flatMap(({ name, hasRecycleBin }) => (hasRecycleBin && !host.hasCatiaAndRecycle ? name : []));
}

function hasModuleIn(runtime: string, name: string): boolean {
  return inLibraries(`samba/vfs/${name}.so`).some((file) => existsSync(join(runtime, file)));
}

/** Whether the Samba that would start now can empty files. Throws if that Samba does not state its version. */
export async function wouldEmptyFiles(node: SambaNode): Promise<boolean> {
  // Our module exists only for a series without that fault, and clients wait for a gateway's start.
  return !hasModuleIn(runtimeFor("smb"), "microceph") && emptiesFiles(await installedVersion(node));
}

async function installedVersion(node: SambaNode): Promise<string> {
  const { stdout } = await node.run("smbd", ["--version"], { deadlineMs: programTimeoutMs });
  const version = /\d+\.\d+\.\d+/.exec(stdout)?.[0];
  if (version !== undefined) return version;
  throw new MicrocephError("MISSING_PROGRAM", `\`smbd --version\` printed no version on ${node.handle}`, {
    hint: "Install Samba again on that member.",
  });
}

/** The runtime from which the gateway loads its modules. A gateway keeps its runtime until it is stopped. */
async function sambaRuntime(node: SambaNode): Promise<string> {
  const folder = new UnitDirectory(node.paths.supervisors, unitName("smb", node.handle));
  return ((await sambaPid(node)) !== null && (await folder.runtime())) || runtimeFor("smb");
}

/**
 * Starts the gateway, or adopts the running one. Idempotent.
 * @returns false if the gateway was adopted, and an earlier version had started it in another way
 */
export async function startSamba(
  node: SambaNode,
  stored: StoredSamba,
  records: SambaRecords | null,
): Promise<boolean> {
  // A damaged database could keep the gateway from serving, so it starts with new ones.
  const isNew = (await sambaPid(node)) === null;
  if (isNew) {
    await stopSamba(node);
    await removeWorkDirectory(node);
  }
  await configureSamba(node, stored);
  // The launcher deletes this file before smbd starts.
  if (isNew && records !== null)
    await writeIfChanged(join(files(node).work, "private/records.json"), JSON.stringify(records), 0o600);
  const unit = unitName("smb", node.handle);
  const { action } = await orDiskFull(unit, () => node.runner.ensure(unit, unitSpec(node, stored.settings)));
  return action !== "differs";
}

/** smbd runs as root, because it changes its user for each connection. */
function unitSpec(node: Located, { isUnencrypted }: SmbSettings): UnitSpec {
  const { config, keyring, passwd, group, log, signInPipe, signInLog } = files(node);
  // Without the last option, smbd would log to the directory of the host's own Samba until it has read smb.conf.
  const command = ["smbd", "--foreground", `--configfile=${config}`, `--option=log file=${log}`];
  // Only SMB clients break a lease on a directory, but NFS, imports and restores change directories too. This is not in
  // smb.conf, because a running smbd that read it would stop breaking the leases that it has already granted.
  const newerOptions = ["--option=smb3 directory leases=no"];
  const launcher = smbdCommand({ command, newerOptions, signInPipe, signInLog });
  return {
    argv: launcher.argv,
    env: {
      ...daemonEnvironment(),
      ...launcher.env,
      // Nothing reads this. A connected client keeps the encryption that it began with, so a change must restart smbd.
      ...(!isUnencrypted && { MICROCEPH_SMB_ENCRYPTS: "1" }),
      // Samba requires a Unix user for each account. This library provides them without touching the host's users.
      LD_PRELOAD: "libnss_wrapper.so",
      NSS_WRAPPER_PASSWD: passwd,
      NSS_WRAPPER_GROUP: group,
      // The snap may not change its user. This library only makes smbd and its Ceph client see the changed user.
      ...(isSnap() && { LD_PRELOAD: "libuid_wrapper.so libnss_wrapper.so", UID_WRAPPER: "1" }),
      // A winbindd of the host's own Samba must not answer for this one.
      _NO_WINBINDD: "1",
      // Otherwise the C library keeps the buffers of a connection's transfers, about 40 MiB, until the connection ends.
      // Our module overrides this, and returns the buffers every few seconds instead.
      MALLOC_MMAP_THRESHOLD_: "262144",
      CEPH_KEYRING: keyring,
      // Without the object cache, a write is acknowledged only when the OSDs have stored it.
      CEPH_ARGS: "--client-oc=false",
    },
  };
}

/** The process ID of the gateway; null if it is not running. */
export function sambaPid(node: SambaNode): Promise<number | null> {
  return daemonPid(node, "smb", node.handle);
}

/** Whether the process that reads the failed sign-ins has died. Every further failure would then hold a connection for ever. */
export async function lacksSignInLogger(node: SambaNode): Promise<boolean> {
  const pid = await sambaPid(node);
  const children = pid === null ? [] : await childrenOf(pid);
  const names = await Promise.all(
    children.map((child) => ifProcessVisible(readFile(`/proc/${child.pid}/comm`, "utf8"))),
  );
  // The logger starts before Samba's own helpers.
  return names.includes("smbd-notifyd\n") && !names.includes("smb-sign-in-log\n");
}

/** The end of the log of failed sign-ins, which does not exist before the first failure. */
export async function failedSignIns(node: Located): Promise<string> {
  const { signInLog } = files(node);
  return existsSync(signInLog) ? endOf(signInLog, 1 << 20) : "";
}

/** Whether our module has found, since the gateway's start, that it does not fit this Samba (packaging/samba/session.c). */
export function hasModuleMismatch(node: Located): boolean {
  return existsSync(files(node).mismatch);
}

/** The number of connections to the gateway; 0 if it does not answer. */
export async function sambaConnections(node: SambaNode): Promise<number> {
  const args = [`--configfile=${files(node).config}`, "--timeout=2", "smbd", "num-children"];
  const answer = await node.run("smbcontrol", args, { deadlineMs: programTimeoutMs }).catch(() => null);
  return Number(/^(\d+) children$/m.exec(answer?.stdout ?? "")?.[1] ?? helperProcesses) - helperProcesses;
}

/** Makes all of the gateway's processes read their configuration again, and closes the connections to some shares. */
export async function reloadSamba(node: SambaNode, closed: readonly string[]): Promise<void> {
  await control(node, "all", "reload-config");
  for (const name of closed) await control(node, "smbd", "close-share", name);
}

/** Waits until nobody is connected to these shares. A connection ends only after its pending I/O. Throws DEADLINE_EXCEEDED. */
export async function untilUnused(node: SambaNode, shares: readonly string[]): Promise<void> {
  if (shares.length === 0) return;
  const isUnused = async (): Promise<true | undefined> =>
    !hasConnections(await sambaStatus(node, "--shares"), shares) || undefined;
  const wait = { deadlineMs: programTimeoutMs, intervalMs: 200 };
  await waitUntil("the SMB connections to removed shares to close", isUnused, wait);
}

/**
 * After a reload, closes some users' connections to some shares, and waits until they are closed. Samba's own
 * `close-denied-share` would judge the forced user, and close everybody's. Throws DEADLINE_EXCEEDED.
 */
export async function closeUsersConnections(
  node: SambaNode,
  users: Closing["users"],
  accounts: readonly Account[],
): Promise<void> {
  if (users.size === 0) return;
  const listSessions = async () => affectedSessions(await sambaStatus(node, "--processes"), users, accounts);
  const sessions = await listSessions();
  if (sessions.length === 0) return;
  const listConnections = async () => affectedConnections(await sambaStatus(node, "--shares"), sessions);
  // A process handles its messages in order. Until it has answered, it may still connect a client with the former rights.
  const pids = [...new Set(sessions.map(({ pid }) => pid))];
  const pings = await controlEach(
    node,
    pids.map((pid) => ["--timeout=5", pid, "ping"]),
  );
  const silent = pids.filter((_, index) => pings[index]?.status === "rejected");
  const open = await listConnections();
  // The message fails if the process has just exited. The next listing shows whether it has.
  await controlEach(
    node,
    open.map(({ pid, share }) => [pid, "close-share", share]),
  );
  const ids = new Set(open.map(({ id }) => id));
  const areClosed = async (): Promise<true | undefined> =>
    ids.size === 0 || !(await listConnections()).some(({ id }) => ids.has(id)) || undefined;
  const wait = { deadlineMs: programTimeoutMs, intervalMs: 200 };
  await waitUntil("the SMB connections of users with changed rights to close", areClosed, wait);
  if (silent.length > 0 && (await listSessions()).some(({ pid }) => silent.includes(pid)))
    throw new MicrocephError("DEADLINE_EXCEEDED", "a process of Samba has not confirmed a change of rights");
}

/** Ends the sessions of everybody except these users, and waits until they have ended. Throws DEADLINE_EXCEEDED. */
export async function endOtherSessions(node: SambaNode, kept: readonly Account[]): Promise<void> {
  const end = async (): Promise<true | undefined> => {
    const pids = processesOfOthers(await sambaStatus(node, "--processes"), kept);
    // The message fails if the process has just exited. The next listing shows whether it has.
    await controlEach(
      node,
      pids.map((pid) => [pid, "shutdown"]),
    );
    return pids.length === 0 || undefined;
  };
  const wait = { deadlineMs: programTimeoutMs, intervalMs: 200 };
  await waitUntil("the SMB sessions of removed users and former passwords to end", end, wait);
}

/** Sends the messages, a few at a time, and returns the outcome of each. */
async function controlEach(
  node: SambaNode,
  messages: readonly string[][],
): Promise<PromiseSettledResult<unknown>[]> {
  const outcomes: PromiseSettledResult<unknown>[] = [];
  for (let start = 0; start < messages.length; start += messagesAtOnce) {
    const batch = messages.slice(start, start + messagesAtOnce);
    outcomes.push(...(await Promise.allSettled(batch.map((args) => control(node, ...args)))));
  }
  return outcomes;
}

function control(node: SambaNode, ...args: string[]): Promise<unknown> {
  return node.run("smbcontrol", [`--configfile=${files(node).config}`, ...args], {
    deadlineMs: programTimeoutMs,
  });
}

/** The open files, as `smbstatus` reports them. */
export async function sambaLocks(node: SambaNode): Promise<unknown> {
  return (await sambaPid(node)) === null ? {} : sambaStatus(node, "--locks");
}

/** The sessions, the connections to shares and the open files, as `smbstatus` reports them. */
export async function sambaActivity(node: SambaNode): Promise<unknown> {
  return (await sambaPid(node)) === null ? {} : sambaStatus(node);
}

async function sambaStatus(
  node: SambaNode,
  ...section: ("--locks" | "--processes" | "--shares")[]
): Promise<unknown> {
  const args = [`--configfile=${files(node).config}`, ...section, "--numeric", "--json"];
  const { stdout, stderr } = await node.run("smbstatus", args, { deadlineMs: programTimeoutMs });
  // smbstatus succeeds with an empty table if it cannot read a database.
  const failure = /Failed to (?:traverse|initialize (?:session|tcon)_global).*/.exec(stderr)?.[0];
  if (failure === undefined) return JSON.parse(stdout);
  throw new MicrocephError("PROGRAM_FAILED", `smbstatus could not list the connections: ${failure}`);
}

export async function stopSamba(node: Located & Pick<SambaNode, "runner">): Promise<void> {
  await node.runner.stop(unitName("smb", node.handle));
  await killRpcHelpers(node);
}

/** The helpers that list the shares are a process group of their own. Only systemd ends them together with smbd. */
async function killRpcHelpers(node: Located): Promise<void> {
  const read = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");
  const pid = Number.parseInt(await read(join(files(node).work, "pid/samba-dcerpcd.pid")), 10);
  if ((await read(`/proc/${pid}/comm`)) === "samba-dcerpcd\n") signalProcess(-pid, "SIGKILL");
}

/** Stops the gateway and deletes its files, but not its key in the monitors. Idempotent. */
export async function removeSamba(node: SambaNode): Promise<void> {
  // Without this file the gateway does not start at boot, whatever else a crash leaves behind.
  await rm(files(node).stored, { force: true });
  await removeKeyedDaemon(node, "smb", node.handle);
  await killRpcHelpers(node);
  await removeWorkDirectory(node);
}

function removeWorkDirectory(node: Located): Promise<void> {
  return rm(files(node).work, { recursive: true, force: true, maxRetries: 3 });
}

/** The installed version of Samba, and whether the running gateway was started before it; null if none runs. */
export async function sambaProgram(
  node: SambaNode,
): Promise<{ readonly installed: string; readonly replaced: boolean } | null> {
  const pid = await sambaPid(node);
  if (pid === null) return null;
  const [version, maps] = await Promise.all([
    installedVersion(node).catch(() => null),
    readFile(`/proc/${pid}/maps`, "utf8").catch(() => null),
  ]);
  if (version === null || maps === null) return null;
  return {
    installed: `samba ${version}`,
    replaced: /\/(?:smbd|[^/\n]*-samba\.so[^/\n]*) \(deleted\)$/m.test(maps),
  };
}
