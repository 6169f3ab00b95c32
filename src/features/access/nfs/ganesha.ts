import { rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { cephfsAsRoot, daemonReadable, gatewayAccount } from "#ceph/daemons/accounts.ts";
import { type DaemonDeps, daemonEnvironment, daemonPid, unitName } from "#ceph/daemons/deps.ts";
import { orDiskFull } from "#ceph/daemons/disk-full.ts";
import { hostedKey, prepareHostedDaemon, removeKeyedDaemon } from "#ceph/daemons/keyed-daemon.ts";
import { listens } from "#ceph/daemons/listens.ts";
import { readPersisted } from "#ceph/daemons/persisted-settings.ts";
import { signalProcess } from "#ceph/runner/processes.ts";
import type { UnitSpec } from "#ceph/runner/runner.ts";
import type { LocalNode } from "#control/services/daemon-kind.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { readFileIfPresent, writeFileAtomic } from "#files/atomic-file.ts";
import type { Handle } from "#ids/ids.ts";
import { type WaitOptions, waitUntil } from "#process/wait-until.ts";
import { checkExports } from "./export-directory.ts";
import {
  exportIdsIn,
  ganeshaConfig,
  graceObjectOf,
  type NfsExport,
  type NfsSettings,
  nfsExport,
  nfsSettings,
} from "./ganesha-config.ts";
import {
  hasCrashedAtStart,
  hasRejectedConfig,
  isInGrace,
  omittedIn,
  readNfsLog,
  unfinishedStarts,
} from "./ganesha-log.ts";
import { nfsMajor } from "./ganesha-program.ts";
import {
  graceWatchers,
  joinGrace,
  type NfsClients,
  nfsRecovery,
  promptGraceChecks,
  waitClaimed,
} from "./grace.ts";
import { nfsRank, nfsUser } from "./names.ts";

const programTimeoutMs = 20_000;
/** The time for checking the directories of all exports. */
const checkTimeoutMs = 60_000;
/** The time that a stopping gateway gets to flush the data that its clients have written. */
const stopSeconds = 30;

/** What the gateway needs to start at boot from the local disk alone: its settings, and the last known exports. */
const storedSchema = z.object({
  settings: nfsSettings,
  /** A gateway that was deployed before ranks existed has no key for this rank, and waits to be deployed again. */
  rank: nfsRank.default(0),
  exports: z.array(nfsExport).max(10_000),
  /** Set until the previous gateway of this rank has been fenced. The gateway does not start before that. */
  unfenced: z.literal(true).optional(),
  /** The IDs of the exports that lack a directory. ganesha crashes if it finds a symbolic link in its place. */
  unusable: z.array(nfsExport.shape.id).optional(),
  /** Set until the gateway has been started with these exports, or has been signalled to read them. */
  unapplied: z.literal(true).optional(),
});
export type StoredNfs = z.infer<typeof storedSchema>;

type GatewayDeps = DaemonDeps & Pick<LocalNode, "commands">;

/** Throws MISSING_PROGRAM if ganesha is not installed. It is not part of Ceph's packages. */
export async function checkNfsProgram(deps: Pick<DaemonDeps, "run">): Promise<void> {
  await deps.run("ganesha.nfsd", ["-v"], { deadlineMs: programTimeoutMs });
}

/** The stored settings and exports of this node's NFS gateway; null if the node has none. Throws STATE_CORRUPT. */
export async function readStoredNfs(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
): Promise<StoredNfs | null> {
  return readPersisted(files(deps.paths, handle).stored, storedSchema);
}

/** Writes the gateway's data directory, keyring, settings and exports. Idempotent. */
export async function prepareNfs(
  deps: DaemonDeps,
  gateway: { readonly handle: Handle; readonly key: string; readonly stored: StoredNfs },
): Promise<void> {
  const { handle, key, stored } = gateway;
  await prepareHostedDaemon(deps, "nfs", { handle, key, entity: entityOf(stored) });
  await storeNfs(deps, handle, stored);
}

export async function storeNfs(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
  stored: StoredNfs,
): Promise<void> {
  const { stored: storedPath } = files(deps.paths, handle);
  const text = `${JSON.stringify(stored)}\n`;
  if ((await readFileIfPresent(storedPath)) !== text) await writeFileAtomic(storedPath, text);
}

/**
 * Starts the gateway, or adopts the running one. Changed settings restart the gateway. Changed exports only reload it,
 * which does not disturb the clients of the other exports. Idempotent.
 * @param isConfigured true if the caller has just run `configureNfs` for a gateway that is not running
 * @param major the result of `nfsMajor`, if the caller has just read it
 */
export async function startNfs(
  deps: DaemonDeps,
  handle: Handle,
  { isConfigured = false, major }: { readonly isConfigured?: boolean; readonly major?: number } = {},
): Promise<void> {
  const stored = await readStoredNfs(deps, handle);
  if (stored === null || stored.unfenced) return;
  const hasChanged = !isConfigured && (await configureNfs(deps, handle, stored));
  const unit = unitName("nfs", handle);
  const desired = { ...spec(deps.paths, handle, stored), extraArgs: await strictArgs(deps, handle, major) };
  const { action } = await orDiskFull(unit, () =>
    deps.runner.ensure(unit, desired, { restartIfChanged: true }),
  );
  const { unapplied, ...applied } = stored;
  if ((hasChanged || unapplied) && action === "unchanged") await reloadNfs(deps, handle);
  if (unapplied) await storeNfs(deps, handle, applied);
}

/**
 * With `-x`, ganesha exits before it listens if it cannot mount an export, and its supervisor tries again. Without `-x`,
 * ganesha would tell the clients of that export that their file handles are stale. ganesha 4 lacks the option. ganesha 5
 * is not given it, because `-x` would make it exit on our parameter `Allow_Set_Io_Flusher_Fail`.
 */
async function strictArgs(
  deps: Pick<DaemonDeps, "paths" | "run">,
  handle: Handle,
  major?: number,
): Promise<string[]> {
  if (unfinishedStarts(await readNfsLog(deps, handle)).some(hasRejectedConfig)) return [];
  return (major ?? (await nfsMajor(deps))) >= 6 ? ["-x"] : [];
}

/**
 * Keeps `-x` from taking all exports offline for a fault that no retry can cure. An export whose directory does not
 * exist, or that keeps failing while others can be mounted, is omitted from the configuration until the gateway serves.
 * After a crash, the directories of all exports are checked, because ganesha does not log which export has caused it. A
 * gateway that objects to a parameter is started without `-x`. Idempotent.
 */
export async function reconcileStart(deps: GatewayDeps, handle: Handle): Promise<void> {
  let stored = await readStoredNfs(deps, handle);
  const config = await readFileIfPresent(files(deps.paths, handle).config);
  if (stored === null || stored.unfenced || config === undefined) return;
  const log = await readNfsLog(deps, handle);
  const unit = unitName("nfs", handle);
  const lastStart = unfinishedStarts(log).at(-1) ?? "";
  const isWaiting = async (): Promise<boolean> => (await deps.runner.status(unit))?.state === "waiting";
  if (hasCrashedAtStart(log) && (await isWaiting())) {
    stored = await withCheckedExports(deps, stored, stored.exports);
    await storeNfs(deps, handle, stored);
  }
  if (hasRejectedConfig(lastStart) && (await isWaiting())) {
    deps.log.warn(
      { unit },
      "the NFS gateway rejects a part of its configuration, and will run without that part",
    );
    // This step may need a monitor. If it failed after the stop, nothing would start the gateway again.
    await configureNfs(deps, handle, stored);
    await deps.runner.stop(unit);
    return startNfs(deps, handle, { isConfigured: true });
  }
  const desiredIds = new Set(exportsToConfigure(stored, log).map(({ id }) => id));
  if (desiredIds.symmetricDifference(exportIdsIn(config)).size === 0) return;
  await configureNfs(deps, handle, stored);
  if (unfinishedStarts(log).length === 0) await reloadNfs(deps, handle);
}

/** Makes the gateway try these exports again, except for those that still lack a directory. */
export async function retryExports(
  deps: GatewayDeps,
  handle: Handle,
  pseudoPaths: readonly string[],
): Promise<void> {
  const before = await readStoredNfs(deps, handle);
  if (before === null || before.unfenced) return;
  const candidates = before.exports.filter(({ pseudo }) => pseudoPaths.includes(pseudo));
  const stored = await withCheckedExports(deps, before, candidates);
  await storeNfs(deps, handle, stored);
  await configureNfs(deps, handle, stored);
  if (candidates.some(({ id }) => !stored.unusable?.includes(id))) await reloadNfs(deps, handle);
}

/** Updates `unusable`. An export about which Ceph does not answer keeps its state. */
async function withCheckedExports(
  deps: Pick<LocalNode, "commands">,
  stored: StoredNfs,
  candidates: readonly NfsExport[],
): Promise<StoredNfs> {
  const ceph = deps.commands();
  if (ceph === null) return stored;
  const { exports, unusable = [] } = stored;
  const isUsable = await checkExports(ceph, candidates, exports, AbortSignal.timeout(checkTimeoutMs));
  const ids = exports.map(({ id }) => id);
  return { ...stored, unusable: ids.filter((id) => !(isUsable.get(id) ?? !unusable.includes(id))) };
}

function exportsToConfigure({ exports, unusable = [] }: StoredNfs, log: string): NfsExport[] {
  const usable = exports.filter(({ id }) => !unusable.includes(id));
  const omittedIds = omittedIn(log, usable);
  return usable.filter(({ id }) => !omittedIds.has(id));
}

/** Makes the gateway read its exports again (ganesha.nfsd(8)). Clients of unchanged exports are not disturbed. */
async function reloadNfs(deps: Pick<DaemonDeps, "runner">, handle: Handle): Promise<void> {
  const pid = await daemonPid(deps, "nfs", handle);
  if (pid !== null) process.kill(pid, "SIGHUP");
}

/** Writes the configuration file for the installed version of ganesha. @returns whether the file has changed */
export async function configureNfs(
  deps: Pick<DaemonDeps, "paths" | "run" | "runner">,
  handle: Handle,
  stored: StoredNfs,
  { rejoin = false, knownMajor }: { readonly rejoin?: boolean; readonly knownMajor?: number } = {},
): Promise<boolean> {
  const { settings, rank } = stored;
  const { config } = files(deps.paths, handle);
  const major = knownMajor ?? (await nfsMajor(deps));
  const recovery = nfsRecovery(major);
  const exports = exportsToConfigure(stored, await readNfsLog(deps, handle));
  const text = ganeshaConfig(settings, exports, { rank, conf: deps.paths.cephConf, recovery, major });
  const before = await readFileIfPresent(config);
  // A gateway that runs with this grace object has already joined it, so a change of exports needs no monitor.
  const hasJoined = before?.includes(`"${graceObjectOf(rank)}"`) === true && (await runsNfs(deps, handle));
  if (recovery === "rados_cluster" && (rejoin || !hasJoined))
    await joinGrace(deps, clientsOf(deps, handle, stored));
  if (before === text) return false;
  await writeFileAtomic(config, text, daemonReadable);
  return true;
}

/** Applies the current exports to this node's gateway. @returns whether the exports have changed */
export async function reconcileExports(
  deps: DaemonDeps,
  handle: Handle,
  exports: readonly NfsExport[],
): Promise<boolean> {
  const stored = await readStoredNfs(deps, handle);
  const updated = stored && withExports(stored, exports);
  if (!updated?.unapplied) return false;
  await storeNfs(deps, handle, updated);
  await startNfs(deps, handle);
  return !updated.unfenced;
}

/** Marks a change of exports, so that it still reaches a running gateway after a failure or a crash of this daemon. */
export function withExports(stored: StoredNfs, exports: readonly NfsExport[]): StoredNfs {
  if (JSON.stringify(stored.exports) === JSON.stringify(exports)) return stored;
  return { ...stored, exports: [...exports], unapplied: true };
}

/**
 * Runs `ganesha.nfsd` in the foreground (ganesha.nfsd(8)). Ceph's libraries find ceph.conf and the keyring only through
 * the environment.
 */
function spec(paths: CephPaths, handle: Handle, { settings, rank }: StoredNfs): UnitSpec {
  const { config, keyring, pid } = files(paths, handle);
  const { port, bind, minVersion } = settings;
  const logging = ["-L", "STDERR", "-N", "NIV_EVENT"];
  return {
    argv: ["ganesha.nfsd", "-F", "-I", String(rank), "-f", config, "-p", pid, ...logging],
    env: {
      ...daemonEnvironment(),
      CEPH_CONF: paths.cephConf,
      CEPH_KEYRING: keyring,
      // ganesha reads these settings only at its start. They are part of the environment so that a change restarts it.
      MICROCEPH_NFS: `${bind ?? "*"} ${port} ${minVersion}`,
    },
    account: gatewayAccount(paths, {
      home: paths.dataDir("nfs", handle),
      // For PR_SET_IO_FLUSHER, which prevents a deadlock when this host mounts its own gateway and runs out of memory.
      capabilities: ["sys_resource"],
      args: ["-p", join(paths.gatewayRun, "ganesha.pid")],
      pidFile: pid,
      env: cephfsAsRoot,
    }),
    cwd: "/",
    stopSeconds,
  };
}

/** Waits until the gateway's port accepts connections. Throws DEADLINE_EXCEEDED. */
export async function waitNfsServing(
  deps: GatewayDeps,
  { port, bind }: NfsSettings,
  handle: Handle,
  wait: WaitOptions,
): Promise<void> {
  await waitUntil(
    `the NFS gateway of ${handle} to listen on port ${port}`,
    async () => {
      if (await listens({ host: bind ?? "127.0.0.1", port })) return true;
      await reconcileStart(deps, handle).catch((error: unknown) =>
        deps.log.debug({ error: messageOf(error) }, "could not prepare the next start of the NFS gateway"),
      );
      return undefined;
    },
    { intervalMs: 100, ...wait },
  );
}

/**
 * Waits until the clients have reclaimed their locks after a restart. `since` is a time before the gateway's current
 * run. Throws DEADLINE_EXCEEDED.
 */
export async function waitNfsClaimed(
  deps: Pick<DaemonDeps, "paths" | "run">,
  handle: Handle,
  since: number,
  wait: WaitOptions,
): Promise<void> {
  const stored = await readStoredNfs(deps, handle);
  if (stored === null) return;
  await waitClaimed(deps, clientsOf(deps, handle, stored), since, wait);
}

/** See `promptGraceChecks`. */
export function promptNfsGraceChecks(
  deps: Pick<DaemonDeps, "paths" | "run">,
  handle: Handle,
  stored: StoredNfs,
  signal: AbortSignal,
): Promise<void> {
  const isWaiting = async (): Promise<boolean> => isInGrace(await readNfsLog(deps, handle));
  return promptGraceChecks(deps, clientsOf(deps, handle, stored), isWaiting, signal);
}

/**
 * Blocklists the connection through which a replaced gateway could still change the records of this rank's clients. That
 * also ends its watch, for which each notification by its successor would wait three seconds. This node's gateway must
 * not be running.
 */
export async function fenceGraceRecords(
  deps: Pick<DaemonDeps, "paths" | "run">,
  ceph: Pick<CephCommands, "run">,
  handle: Handle,
  stored: StoredNfs,
): Promise<void> {
  for (const address of await graceWatchers(deps, clientsOf(deps, handle, stored)))
    await ceph.run(["osd", "blocklist", "add", address], { deadlineMs: programTimeoutMs, urgent: true });
}

function clientsOf({ paths }: Pick<DaemonDeps, "paths">, handle: Handle, stored: StoredNfs): NfsClients {
  const { config, keyring } = files(paths, handle);
  const identity = ["-c", paths.cephConf, "-n", entityOf(stored), "--keyring", keyring];
  return { config, identity, cluster: stored.settings.cluster, rank: stored.rank };
}

/** Whether the process of this node's gateway is running. */
export async function runsNfs(deps: Pick<DaemonDeps, "runner">, handle: Handle): Promise<boolean> {
  return (await daemonPid(deps, "nfs", handle)) !== null;
}

/**
 * Ends a gateway that has been replaced. If it were stopped in order, it would request a grace period in the database
 * that now belongs to its successor. Its clients send the successor whatever they have not committed.
 */
export async function killNfs(deps: Pick<DaemonDeps, "runner">, handle: Handle): Promise<void> {
  const pid = await daemonPid(deps, "nfs", handle);
  if (pid !== null) signalProcess(pid, "SIGKILL");
}

/** Stops the gateway and deletes its data directory, but not its key in the monitors. Idempotent. */
export async function removeNfs(deps: DaemonDeps, handle: Handle): Promise<void> {
  // The settings are deleted first. Without them the gateway does not start at boot, whatever else a crash leaves
  // behind.
  await rm(files(deps.paths, handle).stored, { force: true });
  await removeKeyedDaemon(deps, "nfs", handle);
}

/** The Ceph user and the key of this node's NFS gateway; undefined if the node has none. */
export async function nfsKey(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
): Promise<{ readonly entity: string; readonly key: string } | undefined> {
  const stored = await readStoredNfs(deps, handle);
  if (stored === null) return undefined;
  const entity = entityOf(stored);
  const key = await hostedKey(deps, "nfs", { handle, entity });
  return key === undefined ? undefined : { entity, key };
}

/** The gateway's Ceph user. */
function entityOf({ settings, rank }: Pick<StoredNfs, "settings" | "rank">): string {
  return `client.${nfsUser({ cluster: settings.cluster, rank })}`;
}

function files(paths: CephPaths, handle: Handle) {
  const directory = paths.dataDir("nfs", handle);
  return {
    stored: join(directory, "told.json"),
    config: join(directory, "ganesha.conf"),
    keyring: join(directory, "keyring"),
    pid: join(paths.run, "ganesha.pid"),
  };
}
