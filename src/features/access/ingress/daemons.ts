import { constants, mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { isIPv6 } from "node:net";
import { join } from "node:path";
import type { z } from "zod";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { configText } from "#ceph/config/config-text.ts";
import { type DaemonDeps, daemonEnvironment, unitName } from "#ceph/daemons/deps.ts";
import { ensureHaproxy, haproxyDescription, mayBecomeNobody, restartHaproxy } from "#ceph/daemons/haproxy.ts";
import { listens } from "#ceph/daemons/listens.ts";
import { readPersisted } from "#ceph/daemons/persisted-settings.ts";
import { childrenOf } from "#ceph/runner/processes.ts";
import { readFileIfPresent, writeFileAtomic, writeFileIfChanged } from "#files/atomic-file.ts";
import type { Handle } from "#ids/ids.ts";
import { type WaitOptions, waitUntil } from "#process/wait-until.ts";
import {
  checkScript,
  type Front,
  haproxyConfig,
  heldPrefix,
  type IngressPaths,
  interfaceName,
  keepalivedConfig,
} from "./daemon-config.ts";
import { ensureLeaseKeeper, restartLeaseKeeper, stopLeaseKeeper } from "./dhcp-client.ts";
import type { PriorityChange } from "./precedence.ts";
import { type IngressConfig, ingressConfig } from "./spec.ts";

const storedSchema = ingressConfig.extend({ interface: interfaceName });
export type StoredIngress = z.infer<typeof storedSchema>;

const programTimeoutMs = 20_000;

/** Throws MISSING_PROGRAM. */
export async function checkIngressPrograms(deps: Pick<DaemonDeps, "run">): Promise<void> {
  for (const [program, option] of [
    ["haproxy", "-v"],
    ["keepalived", "--version"],
  ] as const) {
    await deps.run(program, [option], { deadlineMs: programTimeoutMs });
  }
}

/** The stored settings of this node's ingress; null if the node has no ingress. Throws STATE_CORRUPT. */
export async function ingressSettings(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
): Promise<StoredIngress | null> {
  return readPersisted(files(deps.paths, handle).settings, storedSchema);
}

/** Stores the settings of this node's ingress. Idempotent. */
export async function prepareIngress(
  deps: DaemonDeps,
  handle: Handle,
  settings: IngressConfig & { readonly interface: string },
): Promise<void> {
  const { directory, settings: path } = files(deps.paths, handle);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const { vip, prefix, port, tlsPort, nfsPort, lease } = settings;
  const stored = { vip, prefix, port, tlsPort, nfsPort, lease, interface: settings.interface };
  await writeFileAtomic(path, `${JSON.stringify(stored)}\n`);
}

/** The path of the file that holds the certificate with this digest and its key; null if this node does not have it. */
export async function ingressCertificate(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
  digest: string,
): Promise<string | null> {
  const path = certificatePath(deps.paths, handle, digest);
  return (await readFileIfPresent(path)) === undefined ? null : path;
}

/** Stores a certificate and its key for haproxy. Idempotent. Throws PROGRAM_FAILED if haproxy rejects them. */
export async function keepIngressCertificate(
  deps: DaemonDeps,
  handle: Handle,
  digest: string,
  pair: { readonly certificate: string; readonly key: string },
): Promise<string> {
  const { directory } = files(deps.paths, handle);
  const path = certificatePath(deps.paths, handle, digest);
  const trialCertificate = join(directory, "tried.pem");
  const trialConfig = join(directory, "tried.cfg");
  try {
    await writeFileAtomic(trialCertificate, `${pair.certificate}${pair.key}`);
    await writeFileAtomic(
      trialConfig,
      configText(["frontend tried", `  bind unix@${directory}/tried ssl crt ${trialCertificate}`]),
    );
    await deps.run("haproxy", ["-c", "-q", "-f", trialConfig], { deadlineMs: programTimeoutMs });
  } finally {
    for (const file of [trialCertificate, trialConfig]) await rm(file, { force: true });
  }
  await writeFileAtomic(path, `${pair.certificate}${pair.key}`);
  return path;
}

/** Deletes the certificates that haproxy no longer uses, and their keys. */
export async function forgetOtherIngressCertificates(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
  digest: string | null,
): Promise<void> {
  const { directory } = files(deps.paths, handle);
  const current = digest === null ? undefined : certificatePath(deps.paths, handle, digest);
  for (const name of await readdir(directory)) {
    const path = join(directory, name);
    if (name.endsWith(".pem") && path !== current) await rm(path, { force: true });
  }
}

/**
 * Starts haproxy and keepalived, or adopts the running ones. `certificate` is a path here. keepalived restarts if the
 * virtual IP or its interface has changed. Both reload any other change without dropping connections.
 * Idempotent. Throws DEADLINE_EXCEEDED.
 */
export async function startIngress(
  deps: DaemonDeps,
  handle: Handle,
  { certificate, ...backends }: Front,
): Promise<void> {
  const settings = await ingressSettings(deps, handle);
  if (settings === null) return;
  const { haproxy, keepalived, check } = files(deps.paths, handle);
  const paths = ingressPaths(deps.paths, handle);
  const text = haproxyConfig(settings, backends, { ...paths, certificate }, await mayBecomeNobody());
  // All files are compared at every start, because an earlier version may have written different contents.
  await writeFileIfChanged(check, checkScript(paths), 0o700);
  const vrrpText = keepalivedConfig(settings, handle, settings.interface, paths);
  await writeFileIfChanged(keepalived, vrrpText);
  await ensureHaproxy(deps, unitName("ingress", handle), { ...paths, config: haproxy }, text);
  const vipUnit = addressUnit(handle);
  // The settings are part of the unit's environment, so that a change restarts keepalived. The value must stay as
  // earlier versions wrote it, or an upgrade would restart keepalived.
  const { vip, prefix, interface: link } = settings;
  const vipSettings = `${vip}/${isIPv6(vip) ? heldPrefix(vip) : prefix} ${link}`;
  const vrrp = await deps.runner.ensure(
    vipUnit,
    {
      argv: ["keepalived", "-n", "-l", "-f", keepalived, "-p", `${paths.pid}.vip`, "-r", `${paths.pid}.vrrp`],
      env: { ...daemonEnvironment(), MICROCEPH_VIP: vipSettings },
      cwd: "/",
      stopSeconds: 10,
    },
    { restartIfChanged: true },
  );
  await ensureLeaseKeeper(deps, handle, settings);
  // keepalived cannot report its configuration, so a copy records what it has loaded. A reload keeps the virtual IP.
  const loaded = `${keepalived}.loaded`;
  if ((await readFileIfPresent(loaded)) === vrrpText) return;
  if (vrrp.action === "unchanged" && vrrp.status.pid !== null) process.kill(vrrp.status.pid, "SIGHUP");
  await writeFileAtomic(loaded, vrrpText);
}

/** Waits until haproxy listens, which is when its admin socket accepts connections. Throws DEADLINE_EXCEEDED. */
export async function waitIngressServing(deps: Pick<DaemonDeps, "paths">, wait: WaitOptions): Promise<void> {
  const path = socketOf(deps.paths);
  await waitUntil("haproxy to listen", async () => ((await listens({ path })) ? true : undefined), {
    intervalMs: 100,
    ...wait,
  });
}

/**
 * Sets whether this node keeps the virtual IP if another host holds it too. keepalived watches the file. The value is
 * overwritten in place, in one write of constant length, so that a host with a full disk can still give the address up.
 */
export function setPrecedence(deps: Pick<DaemonDeps, "paths">, change: PriorityChange): Promise<void> {
  const flag = constants.O_WRONLY | constants.O_CREAT;
  return writeFile(precedenceFileOf(deps.paths), `${String(change).padEnd(2)}\n`, { flag, mode: 0o600 });
}

/** Whether haproxy answers a command on its socket. */
export async function haproxyAnswers(deps: Pick<DaemonDeps, "paths">): Promise<boolean> {
  return (await haproxyDescription(socketOf(deps.paths))) !== null;
}

/** Restart haproxy and keepalived from the active runtime. The virtual IP moves to another ingress meanwhile. */
export async function restartIngress(deps: DaemonDeps, handle: Handle, wait: WaitOptions): Promise<void> {
  // keepalived restarts first, because it hands the virtual IP over when it stops.
  await deps.runner.restart(addressUnit(handle));
  await restartHaproxy(deps, unitName("ingress", handle));
  await restartLeaseKeeper(deps, handle);
  await waitIngressServing(deps, wait);
  const runsVrrp = async (): Promise<true | undefined> => {
    const pid = (await deps.runner.status(addressUnit(handle)))?.pid ?? null;
    return (pid !== null && (await childrenOf(pid)).length > 0) || undefined;
  };
  const briefly = { ...wait, deadlineMs: programTimeoutMs, intervalMs: 200 };
  await waitUntil("keepalived to start its VRRP process", runsVrrp, briefly);
}

/** Stops haproxy and keepalived, and deletes their files. Idempotent. */
export async function removeIngress(deps: DaemonDeps, handle: Handle): Promise<void> {
  const settings = await ingressSettings(deps, handle);
  // The virtual IP is released first, so that no client reaches a host whose haproxy has stopped.
  await deps.runner.stop(addressUnit(handle), { removeAlso: true });
  await stopLeaseKeeper(deps, handle);
  if (settings !== null) {
    // A keepalived that had to be killed leaves the address assigned, and an earlier version assigned it with the
    // prefix length of the network. `ip` exits with 2 if the address is not assigned.
    for (const prefix of new Set([heldPrefix(settings.vip), settings.prefix])) {
      const del = ["addr", "del", `${settings.vip}/${prefix}`, "dev", settings.interface];
      await deps.run("ip", del, { deadlineMs: programTimeoutMs, okCodes: [0, 1, 2] });
    }
  }
  await deps.runner.stop(unitName("ingress", handle), { removeAlso: true });
  await rm(files(deps.paths, handle).directory, { recursive: true, force: true });
}

/** The name of keepalived's unit. haproxy has a unit of its own. */
function addressUnit(handle: Handle): string {
  return `ingress-vip.${handle}`;
}

function files(paths: CephPaths, handle: Handle) {
  const directory = paths.dataDir("ingress", handle);
  return {
    directory,
    settings: join(directory, "settings.json"),
    haproxy: join(directory, "haproxy.cfg"),
    keepalived: join(directory, "keepalived.conf"),
    check: join(directory, "check-haproxy"),
  };
}

function certificatePath(paths: CephPaths, handle: Handle, digest: string): string {
  return join(files(paths, handle).directory, `${digest.slice(0, 16)}.pem`);
}

function socketOf(paths: CephPaths): string {
  return join(paths.run, "haproxy.sock");
}

function precedenceFileOf(paths: CephPaths): string {
  return join(paths.run, "keepalived.precedence");
}

function ingressPaths(paths: CephPaths, handle: Handle): IngressPaths {
  return {
    socket: socketOf(paths),
    pid: join(paths.run, "haproxy.pid"),
    check: files(paths, handle).check,
    precedence: precedenceFileOf(paths),
  };
}
