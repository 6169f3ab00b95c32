import { readdir, rm } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import type { z } from "zod";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { gatewayAccount } from "#ceph/daemons/accounts.ts";
import { type DaemonDeps, daemonEnvironment, daemonPid, unitName } from "#ceph/daemons/deps.ts";
import { orDiskFull } from "#ceph/daemons/disk-full.ts";
import { entityOf, prepareKeyedDaemon, removeKeyedDaemon } from "#ceph/daemons/keyed-daemon.ts";
import { listens } from "#ceph/daemons/listens.ts";
import { readPersisted } from "#ceph/daemons/persisted-settings.ts";
import type { UnitSpec } from "#ceph/runner/runner.ts";
import { writeFileAtomic, writeFileIfChanged } from "#files/atomic-file.ts";
import { ipAddress } from "#ids/address.ts";
import { hostPort } from "#ids/host-port.ts";
import type { Handle } from "#ids/ids.ts";
import { type WaitOptions, waitUntil } from "#process/wait-until.ts";
import { type GatewayConfig, gatewayConfig, portsOf } from "./spec.ts";

/**
 * `address` is set if the gateway has a bind address, or if the virtual IP uses the same port. The gateway then listens
 * on that address instead of on all.
 */
const storedSettings = gatewayConfig.extend({ address: ipAddress.optional() });
export type StoredGateway = z.infer<typeof storedSettings>;

/** The gateway also listens on this address, so that the local microcephd can probe the gateway. */
export const loopback = "127.0.0.1";
/** The relay connects to this address on behalf of IPv6 clients. */
export const ipv6Loopback = "::1";

/**
 * The time that a stopping gateway gets to exit. It closes its client connections at once. In Ceph 20.2 it then waits,
 * without serving, for a thread that checks for the shutdown only every 30 seconds.
 */
const stopSeconds = 5;

/** Writes the data directory, the keyring and the settings of this node's gateway. Idempotent. */
export async function prepareRgw(
  deps: DaemonDeps,
  gateway: {
    readonly handle: Handle;
    readonly key: string;
    readonly settings: StoredGateway;
    readonly pair: { readonly certificate: string; readonly key: string } | undefined;
  },
): Promise<void> {
  const { handle, key, settings, pair } = gateway;
  await prepareKeyedDaemon(deps, "rgw", { handle, key });
  if (settings.tls !== undefined && pair !== undefined) {
    const files = certificateFiles(deps.paths, handle, settings.tls.certificate);
    await writeFileAtomic(files.key, pair.key);
    await writeFileAtomic(files.certificate, pair.certificate);
  }
  await keepRgwSettings(deps, handle, settings);
}

/** Stores the settings that the gateway uses from its next start. Idempotent. */
export async function keepRgwSettings(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
  settings: StoredGateway,
): Promise<void> {
  const text = `${JSON.stringify(settings)}\n`;
  const path = settingsPath(deps.paths, handle);
  await writeFileIfChanged(path, text);
}

/** The stored settings of this node's gateway; null if the node has none. */
export async function rgwSettings(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
): Promise<StoredGateway | null> {
  return readPersisted(settingsPath(deps.paths, handle), storedSettings);
}

/** Starts the gateway, or adopts the running one. A gateway that runs with other settings is restarted. Idempotent. */
export async function startRgw(deps: DaemonDeps, handle: Handle): Promise<void> {
  const settings = await rgwSettings(deps, handle);
  if (settings === null) return;
  const unit = unitName("rgw", handle);
  await orDiskFull(unit, () =>
    deps.runner.ensure(unit, rgwSpec(deps.paths, handle, settings), { restartIfChanged: true }),
  );
}

/** Runs `radosgw` in the foreground (radosgw(8)). */
function rgwSpec(paths: CephPaths, handle: Handle, { port, tls, address }: StoredGateway): UnitSpec {
  const keyring = join(paths.dataDir("rgw", handle), "keyring");
  const listenOn = (prefix: string, one: number): string[] =>
    address === undefined
      ? [`${prefix}port=${one}`]
      : [...new Set([address, loopback])].map((host) => `${prefix}endpoint=${hostPort(host, one)}`);
  const socket = `ceph-${entityOf("rgw", handle)}.$pid.asok`;
  const frontend = ["beast", ...(port === null ? [] : listenOn("", port))];
  if (tls !== undefined) {
    // The files are named after the digest, so a new certificate changes the command line and restarts the gateway.
    const files = certificateFiles(paths, handle, tls.certificate);
    frontend.push(
      ...listenOn("ssl_", tls.port),
      `ssl_certificate=${files.certificate}`,
      `ssl_private_key=${files.key}`,
    );
  }
  const tuned = [...frontend, "tcp_nodelay=1"];
  if (
    address !== undefined &&
    address !== ipv6Loopback &&
    networkInterfaces().lo?.some((one) => one.address === ipv6Loopback)
  ) {
    if (port !== null) tuned.push(`endpoint=${hostPort(ipv6Loopback, port)}`);
    if (tls !== undefined) tuned.push(`ssl_endpoint=${hostPort(ipv6Loopback, tls.port)}`);
  }
  return {
    argv: [
      "radosgw",
      ...["-f", "-n", entityOf("rgw", handle), "-c", paths.cephConf, "--keyring", keyring],
      `--rgw-frontends=${frontend.join(" ")}`,
    ],
    // A change of `argv` would restart the gateways of an earlier version. Ceph uses the last value of an option.
    extraArgs: [
      // Without `tcp_nodelay`, the body of a small object waits 40 ms for the client to acknowledge the header.
      `--rgw-frontends=${tuned.join(" ")}`,
      // Clients name their configured region when they create a bucket. An operator's setting overrides this default.
      "--default-rgw-relaxed-region-enforcement=true",
    ],
    env: daemonEnvironment(),
    account: gatewayAccount(paths, {
      home: paths.dataDir("rgw", handle),
      entity: entityOf("rgw", handle),
      args: ["--pid-file=", `--admin-socket=${join(paths.gatewayRun, socket)}`],
      socketLink: { path: join(paths.run, socket), target: join(paths.gatewayRun, socket) },
    }),
    cwd: "/",
    stopSeconds,
  };
}

/**
 * Waits until the gateway's ports accept connections, which they do once the gateway has created or found its pools.
 */
export async function waitRgwServing(deps: DaemonDeps, handle: Handle, wait: WaitOptions): Promise<void> {
  const settings = await rgwSettings(deps, handle);
  if (settings === null) return;
  for (const port of portsOf(settings)) {
    await waitUntil(
      `the gateway of ${handle} to listen on port ${port}`,
      async () => ((await listens({ host: loopback, port: port })) ? true : undefined),
      { intervalMs: 200, ...wait },
    );
  }
}

/** Deletes the certificates of the gateway's earlier runs, and their keys. */
export async function forgetOtherCertificates(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
  { tls }: GatewayConfig,
): Promise<void> {
  const directory = deps.paths.dataDir("rgw", handle);
  const current =
    tls === undefined ? [] : Object.values(certificateFiles(deps.paths, handle, tls.certificate));
  for (const name of await readdir(directory)) {
    const path = join(directory, name);
    if (/\.(?:crt|key)$/.test(name) && !current.includes(path)) await rm(path, { force: true });
  }
}

function certificateFiles(
  paths: CephPaths,
  handle: Handle,
  digest: string,
): { certificate: string; key: string } {
  const base = join(paths.dataDir("rgw", handle), digest.slice(0, 16));
  return { certificate: `${base}.crt`, key: `${base}.key` };
}

/** Whether the process of this node's gateway is running. */
export async function runsRgw(deps: DaemonDeps, handle: Handle): Promise<boolean> {
  return (await daemonPid(deps, "rgw", handle)) !== null;
}

/** Stops the gateway and deletes its data directory, but not its key in the monitors. Idempotent. */
export async function removeRgw(deps: DaemonDeps, handle: Handle): Promise<void> {
  // The settings are deleted first. Without them the gateway does not start at boot, whatever else a crash leaves
  // behind.
  await rm(settingsPath(deps.paths, handle), { force: true });
  await removeKeyedDaemon(deps, "rgw", handle);
}

function settingsPath(paths: CephPaths, handle: Handle): string {
  return join(paths.dataDir("rgw", handle), "settings.json");
}
