// Runs the DHCP client (`host/dhcp.py`): once for microcephd, or as a unit that renews the lease without microcephd.

import { join } from "node:path";
import { z } from "zod";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { type DaemonDeps, daemonEnvironment, unitName } from "#ceph/daemons/deps.ts";
import { readFileIfPresent, writeFileIfChanged } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import type { Handle } from "#ids/ids.ts";
import { jsonIn } from "#ids/json.ts";
import { deviceOf } from "#node/network/link-state.ts";
import { runPythonTask, taskLauncher } from "#python/task.ts";
import type { IngressConfig } from "./spec.ts";

export const leaseUnitType = "ingress-lease";
/** It exceeds the longest exchange, and the wait for an exchange of the lease's keeper. */
const exchangeTimeoutMs = 70_000;

/**
 * - `confirm`: a broadcast REQUEST for the address.
 * - `probe`: a DISCOVER whose offer is not accepted. The address is a preference, as in `acquire`.
 * - `acquire`: a DISCOVER and a REQUEST.
 * - `decline`: like `acquire`, but declines an address at which any device answers.
 */
export type ExchangeMode = "confirm" | "probe" | "acquire" | "decline";

const grant = z.object({
  outcome: z.literal("granted"),
  address: z.ipv4(),
  prefix: z.int().min(1).max(32),
  seconds: z.int().min(0),
});
const dhcpAnswer = z.union([grant, z.object({ outcome: z.enum(["refused", "silent"]) })]);
export type Grant = z.infer<typeof grant>;
export type DhcpAnswer = z.infer<typeof dhcpAnswer>;

export interface DhcpIdentity {
  readonly interface: string;
  readonly mac: string;
  readonly name: string;
}

/** Throws PROGRAM_FAILED if the client cannot run, as on a link that takes no second hardware address. */
export async function dhcpExchange(
  paths: CephPaths,
  identity: DhcpIdentity,
  message: { readonly mode: ExchangeMode; readonly address: string | undefined },
  signal: AbortSignal,
): Promise<DhcpAnswer> {
  const request = { ...identity, ...message, interface: deviceOf(identity.interface), lock: lockFile(paths) };
  const task = { name: "host.dhcp:exchange", request, failure: "the DHCP client failed" };
  return dhcpAnswer.parse(await runPythonTask(task, { deadlineMs: exchangeTimeoutMs, signal }));
}

/** Starts or adopts the unit that renews the lease while this host holds the address, or stops it for a fixed address. */
export async function ensureLeaseKeeper(
  deps: DaemonDeps,
  handle: Handle,
  { vip, lease, interface: link }: IngressConfig & { readonly interface: string },
): Promise<void> {
  const nameFile = nameFileOf(deps.paths, handle);
  if (lease === undefined) return stopLeaseKeeper(deps, handle);
  const files = { nameFile, state: stateFile(deps.paths), lock: lockFile(deps.paths) };
  const request = { address: vip, ...lease, interface: deviceOf(link), ...files };
  await deps.runner.ensure(
    unitName(leaseUnitType, handle),
    {
      argv: ["sh", taskLauncher, "host.dhcp:keep"],
      env: { ...daemonEnvironment(), MICROCEPH_TASK_REQUEST: JSON.stringify(request) },
      stopSeconds: 5,
    },
    { restartIfChanged: true },
  );
}

export async function restartLeaseKeeper(deps: DaemonDeps, handle: Handle): Promise<void> {
  const unit = unitName(leaseUnitType, handle);
  if ((await deps.runner.status(unit)) !== null) await deps.runner.restart(unit);
}

/** The lease is never released. It expires, and a router can offer the same address until then. */
export async function stopLeaseKeeper(deps: DaemonDeps, handle: Handle): Promise<void> {
  const unit = unitName(leaseUnitType, handle);
  if ((await deps.runner.status(unit)) !== null) await deps.runner.stop(unit, { removeAlso: true });
}

/** Sets the host name that the keeper sends. The keeper reads it for each renewal. */
export async function storeLeaseName(paths: CephPaths, handle: Handle, name: string): Promise<void> {
  if (await exists(paths.dataDir("ingress", handle)))
    await writeFileIfChanged(nameFileOf(paths, handle), name);
}

export const keeperState = z.object({
  address: z.ipv4(),
  state: z.enum(["valid", "refused", "expired"]),
  /** Why this host could not ask the router. */
  error: z.string().max(600).nullable(),
});
export type KeeperState = z.infer<typeof keeperState>;

/** Undefined while this host does not hold the address, or has not asked the router yet. */
export async function readKeeperState(paths: CephPaths): Promise<KeeperState | undefined> {
  const text = await readFileIfPresent(stateFile(paths));
  return text === undefined ? undefined : keeperState.safeParse(jsonIn(text)).data;
}

const stateFile = (paths: CephPaths): string => join(paths.run, "lease.json");
const lockFile = (paths: CephPaths): string => join(paths.run, "lease.lock");
const nameFileOf = (paths: CephPaths, handle: Handle): string =>
  join(paths.dataDir("ingress", handle), "lease-name");
