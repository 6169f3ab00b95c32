import { rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import type { CephPaths } from "../../ceph/config/ceph-paths.ts";
import { cephfsAsRoot, daemonReadable, gatewayAccount } from "../../ceph/daemons/accounts.ts";
import { type DaemonDeps, daemonEnvironment, unitName } from "../../ceph/daemons/deps.ts";
import { orDiskFull } from "../../ceph/daemons/disk-full.ts";
import { readKept } from "../../ceph/daemons/kept-settings.ts";
import { hostedKey, prepareHostedDaemon, removeKeyedDaemon } from "../../ceph/daemons/keyed-daemon.ts";
import { listens } from "../../ceph/daemons/listens.ts";
import { type WaitOptions, waitUntil } from "../../ceph/daemons/wait-until.ts";
import type { UnitSpec } from "../../ceph/runner/runner.ts";
import { readFileIfPresent, writeFileAtomic } from "../../files/atomic-file.ts";
import type { Handle } from "../../ids/ids.ts";
import {
  ganeshaConfig,
  graceOf,
  type NfsExport,
  type NfsSettings,
  nfsExport,
  nfsSettings,
} from "./ganesha-config.ts";
import { joinGrace, type NfsClients, nfsRecovery, waitClaimed } from "./grace.ts";
import { nfsRank, nfsUser } from "./names.ts";

const programMs = 20_000;
/** Seconds that it may take to write out what clients have sent. */
const stopSeconds = 30;

/** What starts at boot from local disk alone: settings, and the exports as they were known last. */
const keptSchema = z.object({
  settings: nfsSettings,
  /** What was placed before gateways had one has no key for it, and waits to be placed again. */
  rank: nfsRank.default(0),
  exports: z.array(nfsExport).max(10_000),
});
export type KeptNfs = z.infer<typeof keptSchema>;

/** Throws MISSING_PROGRAM: it is a package of its own. */
export async function checkNfsProgram(deps: Pick<DaemonDeps, "run">): Promise<void> {
  await deps.run("ganesha.nfsd", ["-v"], { deadlineMs: programMs });
}

/** What the NFS gateway of this node was told; null when it has none. Throws STATE_CORRUPT. */
export async function keptNfs(deps: Pick<DaemonDeps, "paths">, handle: Handle): Promise<KeptNfs | null> {
  return readKept(files(deps.paths, handle).kept, keptSchema);
}

/** Write data directory, keyring and what it is told. Idempotent. */
export async function prepareNfs(
  deps: DaemonDeps,
  gateway: { readonly handle: Handle; readonly key: string; readonly told: KeptNfs },
): Promise<void> {
  const { handle, key, told } = gateway;
  await prepareHostedDaemon(deps, "nfs", { handle, key, entity: entityOf(told) });
  await keepNfs(deps, handle, told);
}

async function keepNfs(deps: Pick<DaemonDeps, "paths">, handle: Handle, told: KeptNfs): Promise<void> {
  const { kept } = files(deps.paths, handle);
  const text = `${JSON.stringify(told)}\n`;
  if ((await readFileIfPresent(kept)) !== text) await writeFileAtomic(kept, text);
}

/**
 * Start it, or adopt the running one. Other settings restart it; other exports are taken over by the running one, and
 * clients of those that stay notice nothing. Idempotent.
 */
export async function startNfs(deps: DaemonDeps, handle: Handle): Promise<void> {
  const kept = await keptNfs(deps, handle);
  if (kept === null) return;
  const isNews = await configureNfs(deps, handle, kept);
  const unit = unitName("nfs", handle);
  const { action } = await orDiskFull(unit, () =>
    deps.runner.ensure(unit, spec(deps.paths, handle, kept), { restartIfChanged: true }),
  );
  if (isNews && action === "unchanged") await reloadNfs(deps, handle);
}

/** Have the gateway read its exports again (ganesha.nfsd(8)); clients of those that it has notice nothing. */
export async function reloadNfs({ runner }: Pick<DaemonDeps, "runner">, handle: Handle): Promise<void> {
  const pid = (await runner.status(unitName("nfs", handle)))?.pid;
  if (pid != null) process.kill(pid, "SIGHUP");
}

/** Write the configuration that the installed ganesha is to start with. @returns whether that was news */
export async function configureNfs(
  deps: Pick<DaemonDeps, "paths" | "run" | "runner">,
  handle: Handle,
  kept: KeptNfs,
  { rejoin = false }: { readonly rejoin?: boolean } = {},
): Promise<boolean> {
  const { settings, rank, exports } = kept;
  const { config } = files(deps.paths, handle);
  const recovery = await nfsRecovery(deps);
  const text = ganeshaConfig(settings, exports, { rank, conf: deps.paths.cephConf, recovery });
  const before = await readFileIfPresent(config);
  // One that runs with it has joined: other exports need no monitor.
  const isKnown = before?.includes(`"${graceOf(rank)}"`) === true && (await runsNfs(deps, handle));
  if (recovery === "rados_cluster" && (rejoin || !isKnown))
    await joinGrace(deps, clientsOf(deps, handle, kept));
  if (before === text) return false;
  await writeFileAtomic(config, text, daemonReadable);
  return true;
}

/** The exports are these now. @returns whether that was news to this node's gateway */
export async function followExports(
  deps: DaemonDeps,
  handle: Handle,
  exports: readonly NfsExport[],
): Promise<boolean> {
  const kept = await keptNfs(deps, handle);
  if (kept === null || JSON.stringify(kept.exports) === JSON.stringify(exports)) return false;
  await keepNfs(deps, handle, { ...kept, exports: [...exports] });
  await startNfs(deps, handle);
  return true;
}

/** `ganesha.nfsd` in the foreground (ganesha.nfsd(8)). Ceph's libraries find file and key by the environment alone. */
function spec(paths: CephPaths, handle: Handle, { settings, rank }: KeptNfs): UnitSpec {
  const { config, keyring, pid } = files(paths, handle);
  const { port, bind, minVersion } = settings;
  const logging = ["-L", "STDERR", "-N", "NIV_EVENT"];
  return {
    argv: ["ganesha.nfsd", "-F", "-I", String(rank), "-f", config, "-p", pid, ...logging],
    env: {
      ...daemonEnvironment(),
      CEPH_CONF: paths.cephConf,
      CEPH_KEYRING: keyring,
      // What it is told is part of what it runs with: it takes these only at its start.
      MICROCEPH_NFS: `${bind ?? "*"} ${port} ${minVersion}`,
    },
    account: gatewayAccount(paths, {
      home: paths.dataDir("nfs", handle),
      // For PR_SET_IO_FLUSHER, which prevents a deadlock when this host mounts its own gateway and runs out of memory.
      capabilities: ["sys_resource"],
      args: ["-p", join(paths.gatewayRun, "ganesha.pid")],
      env: cephfsAsRoot,
    }),
    cwd: "/",
    stopSeconds,
  };
}

/** Wait until its port takes connections. Throws DEADLINE_EXCEEDED. */
export async function waitNfsServing(
  { port, bind }: NfsSettings,
  handle: Handle,
  wait: WaitOptions,
): Promise<void> {
  await waitUntil(
    `the NFS gateway of ${handle} to listen on port ${port}`,
    async () => ((await listens({ host: bind ?? "127.0.0.1", port })) ? true : undefined),
    { intervalMs: 200, ...wait },
  );
}

/** Wait until it serves everybody as before it was stopped, `since` when it did not run. Throws DEADLINE_EXCEEDED. */
export async function waitNfsClaimed(
  deps: Pick<DaemonDeps, "paths" | "run">,
  handle: Handle,
  since: number,
  wait: WaitOptions,
): Promise<void> {
  const kept = await keptNfs(deps, handle);
  if (kept === null) return;
  await waitClaimed(deps, clientsOf(deps, handle, kept), since, wait);
}

function clientsOf({ paths }: Pick<DaemonDeps, "paths">, handle: Handle, kept: KeptNfs): NfsClients {
  const { config, keyring } = files(paths, handle);
  const identity = ["-c", paths.cephConf, "-n", entityOf(kept), "--keyring", keyring];
  return { config, identity, cluster: kept.settings.cluster, rank: kept.rank };
}

/** Whether the program of this node's gateway runs. */
export async function runsNfs(deps: Pick<DaemonDeps, "runner">, handle: Handle): Promise<boolean> {
  return (await deps.runner.status(unitName("nfs", handle)))?.pid != null;
}

/** Stop it and remove its data directory. Idempotent; its key in the monitors stays. */
export async function removeNfs(deps: DaemonDeps, handle: Handle): Promise<void> {
  // Without it, it does not start at boot, whatever of it is left after a crash.
  await rm(files(deps.paths, handle).kept, { force: true });
  await removeKeyedDaemon(deps, "nfs", handle);
}

/** Name and key of the NFS gateway of this node; undefined when it has none. */
export async function nfsKey(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
): Promise<{ readonly entity: string; readonly key: string } | undefined> {
  const kept = await keptNfs(deps, handle);
  if (kept === null) return undefined;
  const entity = entityOf(kept);
  const key = await hostedKey(deps, "nfs", { handle, entity });
  return key === undefined ? undefined : { entity, key };
}

/** Its name to the monitors. */
function entityOf({ settings, rank }: Pick<KeptNfs, "settings" | "rank">): string {
  return `client.${nfsUser({ cluster: settings.cluster, rank })}`;
}

function files(paths: CephPaths, handle: Handle) {
  const folder = paths.dataDir("nfs", handle);
  return {
    kept: join(folder, "told.json"),
    config: join(folder, "ganesha.conf"),
    keyring: join(folder, "keyring"),
    pid: join(paths.run, "ganesha.pid"),
  };
}
