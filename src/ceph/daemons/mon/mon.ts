import { randomUUID } from "node:crypto";
import { mkdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { readFileIfPresent, syncDirectory, writeFileAtomic } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import { listIfPresent } from "#files/if-present.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";
import { readUntrustedFile } from "#files/untrusted-file.ts";
import type { Fsid, Handle } from "#ids/ids.ts";
import type { RunOptions } from "#process/run-program.ts";
import { type WaitOptions, waitUntil } from "#process/wait-until.ts";
import { askAdminSocket } from "../../command/admin-socket.ts";
import type { CallOptions, MonitorAddress, MonStatus } from "../../command/commands.ts";
import { parseMonStatus } from "../../command/schemas.ts";
import { type KeyringEntry, keyOf, monCapabilities, renderKeyring } from "../../config/keyring.ts";
import {
  addressVector,
  monitorAddresses,
  monitorAddressVector,
  monitorPorts,
} from "../../config/monitor-address.ts";
import type { PlacedMonitor } from "../../plan/moves.ts";
import { restoreReconnectDelay, shortenReconnectDelay } from "../build-timers.ts";
import { type DaemonDeps, ensureCephDirectories, startDaemon, unitName } from "../deps.ts";
import { orDiskFull } from "../disk-full.ts";
import { cipherOptions } from "../key-kind.ts";
import { runBound } from "../run-bound.ts";
import { resetClosedSockets } from "../tcp-sockets.ts";
import { assertNotHalted } from "./mon-halt.ts";

const mkfsDeadlineMs = 60_000;

export interface BootstrapMon {
  readonly handle: Handle;
  readonly fsid: Fsid;
  /** The monitor's own IP address. */
  readonly address: string;
  /** Key of `mon.`, the same on every monitor. */
  readonly monKey: string;
  readonly v2Only?: boolean;
  /**
   * Further keys that the first monitor imports with their capabilities, such as those of `client.admin` and
   * the first manager.
   */
  readonly keys: readonly KeyringEntry[];
  readonly signal?: AbortSignal;
}

/**
 * Creates the store of a new cluster's first monitor, without starting the monitor. ceph.conf must already
 * exist. Idempotent: a finished store of the same cluster is kept, and an unfinished store is created again.
 * Throws STATE_CORRUPT if a store of another cluster exists.
 */
export async function bootstrapMon(deps: DaemonDeps, mon: BootstrapMon): Promise<"made" | "present"> {
  return makeStore(deps, mon, async (directory) => {
    const own = { name: mon.handle, addresses: monitorAddresses(mon.address, mon.v2Only) };
    await makeMap(deps, mon, [own], directory);
    return [{ entity: "mon.", key: mon.monKey, capabilities: monCapabilities }, ...mon.keys];
  });
}

export interface PrepareMon {
  readonly handle: Handle;
  readonly fsid: Fsid;
  /** The monitors that the new monitor contacts to join. They send it the current map. */
  readonly monitors: readonly PlacedMonitor[];
  readonly monKey: string;
  readonly signal?: AbortSignal;
}

/**
 * Creates the store of a monitor that will join an existing cluster. This changes only the local disk: the
 * monitor adds itself to the monitor map when it starts. Idempotent, like `bootstrapMon`.
 */
export async function prepareMon(deps: DaemonDeps, mon: PrepareMon): Promise<"made" | "present"> {
  const keyring = await readFileIfPresent(join(deps.paths.dataDir("mon", mon.handle), "keyring"));
  const isFormer = keyring !== undefined && keyOf(keyring, "mon.") !== mon.monKey;
  // A different `mon.` key means that the other monitors got a new key, or were rebuilt, while this monitor was
  // offline. This monitor could never join them with its old store, so the store is set aside.
  if (isFormer && (await storeFsid(deps, mon.handle)) === mon.fsid) await setMonAside(deps, mon.handle);
  return makeStore(deps, mon, async (directory) => {
    await makeMap(deps, mon, mon.monitors, directory);
    return [{ entity: "mon.", key: mon.monKey, capabilities: monCapabilities }];
  });
}

/** Writes the initial monitor map for a new store. */
async function makeMap(
  deps: DaemonDeps,
  { fsid, monKey, signal }: StoreOf & Pick<PrepareMon, "monKey">,
  monitors: readonly PlacedMonitor[],
  directory: string,
): Promise<void> {
  const members = monitors.flatMap(({ name, addresses }) => ["--addv", name, addressVector(addresses)]);
  const ciphers = await cipherOptions(deps, monKey);
  await deps.run(
    "monmaptool",
    ["--create", ...ciphers, ...members, "--fsid", fsid, join(directory, mapFile)],
    {
      deadlineMs: mkfsDeadlineMs,
      ...(signal ? { signal } : {}),
    },
  );
}

/** The marker file of a monitor's store. It is written last, so a store that has this file is complete. */
export const monMarker = "microceph.json";

const mapFile = "monmap";

type Inputs = (directory: string) => Promise<readonly KeyringEntry[]>;
type StoreOf = Pick<PrepareMon, "handle" | "fsid" | "signal">;

function makeStore(deps: DaemonDeps, mon: StoreOf, writeInputs: Inputs): Promise<"made" | "present"> {
  return orDiskFull(`the monitor ${mon.handle}`, () => makeWholeStore(deps, mon, writeInputs));
}

async function makeWholeStore(
  deps: DaemonDeps,
  mon: StoreOf,
  writeInputs: Inputs,
): Promise<"made" | "present"> {
  const { paths } = deps;
  const home = paths.dataDir("mon", mon.handle);
  const present = await storeFsid(deps, mon.handle);
  if (present === mon.fsid) {
    // A run that was killed just after it completed the store may have left temporary keyrings behind.
    await removeLeftOvers(deps, mon.handle);
    return "present";
  }
  if (present !== undefined) {
    throw new MicrocephError("STATE_CORRUPT", `${home} holds a monitor of another cluster`, {
      data: { path: home, fsid: present, wanted: mon.fsid },
    });
  }
  await ensureCephDirectories(paths);
  await removeLeftOvers(deps, mon.handle);
  const work = `${home}.new-${randomUUID().slice(0, 8)}`;
  const inputs = `${work}.in`;
  await mkdir(work, { mode: 0o700 });
  await mkdir(inputs, { mode: 0o700 });
  try {
    const keyring = join(inputs, "keyring");
    const entries = await writeInputs(inputs);
    await writeFileAtomic(keyring, renderKeyring(entries));
    // `ceph-mon --mkfs` must die when microcephd dies. Otherwise it could still be writing when the next microcephd
    // process creates the store again.
    const made = await runBound(
      deps,
      "ceph-mon",
      [
        "--mkfs",
        ...["-i", mon.handle, "-c", paths.cephConf, "--mon-data", work],
        ...["--monmap", join(inputs, mapFile), "--keyring", keyring],
      ],
      {
        deadlineMs: mkfsDeadlineMs,
        secrets: entries.map(({ key }) => key),
        ...(mon.signal ? { signal: mon.signal } : {}),
      },
    );
    // `ceph-mon --mkfs` can fail with exit code 0 and no message, for example if this host has no address in
    // the public network.
    if (!(await exists(join(work, "store.db")))) {
      throw new MicrocephError(
        "PROGRAM_FAILED",
        `ceph-mon did not create the monitor store; check that this node's address is in the public network: ${made.stderr.slice(-500)}`,
        { data: { program: "ceph-mon", path: work } },
      );
    }
    await writeFileAtomic(
      join(work, monMarker),
      `${JSON.stringify({ v: 1, fsid: mon.fsid, handle: mon.handle })}\n`,
    );
    await rm(home, { recursive: true, force: true });
    await rename(work, home);
    await syncDirectory(dirname(home));
  } finally {
    await rm(inputs, { recursive: true, force: true });
    await rm(work, { recursive: true, force: true });
  }
  return "made";
}

/**
 * Replaces the list of monitors in the map of a stopped monitor. The rest of the map is kept, and Ceph gives the new
 * map the next epoch. A repeated call produces the same map in a later epoch.
 */
export async function injectMonMap(
  deps: DaemonDeps,
  mon: {
    readonly handle: Handle;
    /** The monitor's data directory; by default the directory from which it runs. */
    readonly home?: string;
    readonly monitors: readonly PlacedMonitor[];
    /** Further `monmaptool` options that change the map. */
    readonly options?: readonly string[];
    readonly signal?: AbortSignal;
  },
): Promise<void> {
  const { paths } = deps;
  const { handle, monitors, home = paths.dataDir("mon", handle) } = mon;
  const options = { deadlineMs: mkfsDeadlineMs, ...(mon.signal ? { signal: mon.signal } : {}) };
  const own = ["-i", handle, "-c", paths.cephConf, "--mon-data", home];
  await withTemporaryFile(paths.run, null, async (file) => {
    const present = await extractMonMap(deps, own, file, options);
    // This takes two runs, because within one run `monmaptool` adds before it removes, whatever the order of
    // its arguments.
    const changes = [
      present.flatMap(({ name }) => ["--rm", name]),
      [
        ...(mon.options ?? []),
        ...monitors.flatMap(({ name, addresses }) => ["--addv", name, addressVector(addresses)]),
      ],
    ];
    for (const change of changes) await deps.run("monmaptool", [...change, file], options);
    await runBound(deps, "ceph-mon", [...own, "--inject-monmap", file], options);
  });
}

/** The monitors in the map of a stopped monitor. */
export async function readMonMap(
  deps: DaemonDeps,
  handle: Handle,
  { signal }: { readonly signal?: AbortSignal } = {},
): Promise<readonly PlacedMonitor[]> {
  const { paths } = deps;
  const options = { deadlineMs: mkfsDeadlineMs, ...(signal ? { signal } : {}) };
  const own = ["-i", handle, "-c", paths.cephConf, "--mon-data", paths.dataDir("mon", handle)];
  return withTemporaryFile(paths.run, null, (file) => extractMonMap(deps, own, file, options));
}

/**
 * Extracts a monitor's map into a file. `own` are the `ceph-mon` arguments that identify the monitor.
 * @returns the monitors in the map
 */
async function extractMonMap(
  deps: DaemonDeps,
  own: readonly string[],
  file: string,
  options: RunOptions,
): Promise<PlacedMonitor[]> {
  await runBound(deps, "ceph-mon", [...own, "--extract-monmap", file], options);
  return printedMonitors((await deps.run("monmaptool", ["--print", file], options)).stdout);
}

/** The monitors that `monmaptool --print` shows: `0: [v2:10.0.0.1:3300/0,v1:10.0.0.1:6789/0] mon.n1`. */
export function printedMonitors(text: string): PlacedMonitor[] {
  return [...text.matchAll(/^\d+: (\S+) mon\.(\S+)$/gm)].map(([, vector = "", name = ""]) => ({
    name,
    addresses: [...vector.matchAll(/(v1|v2|any):([^,]+?)\/\d+/g)].map(([, type, address = ""]) => ({
      type: type as MonitorAddress["type"],
      address,
    })),
  }));
}

/** The fsid of this node's monitor store; undefined if the store is missing or unfinished. */
export async function storeFsid(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
): Promise<string | undefined> {
  const home = deps.paths.dataDir("mon", handle);
  const text = await readFileIfPresent(join(home, monMarker));
  if (text === undefined || !(await exists(join(home, "store.db")))) return undefined;
  const found = /"fsid":"([0-9a-f-]{36})"/.exec(text)?.[1];
  if (found === undefined) {
    throw new MicrocephError("STATE_CORRUPT", `${join(home, monMarker)} cannot be read`, {
      data: { path: home },
    });
  }
  return found;
}

/**
 * Starts a prepared monitor, or adopts the running monitor. A monitor that is not in the monitor map adds
 * itself with this address and the protocols in ceph.conf. Idempotent. Throws NOT_FOUND if the monitor has no
 * store.
 */
export async function startMon(
  deps: DaemonDeps,
  mon: { readonly handle: Handle; readonly address: string },
): Promise<void> {
  if ((await storeFsid(deps, mon.handle)) === undefined) {
    throw new MicrocephError("NOT_FOUND", `the monitor ${mon.handle} has no store on this node`);
  }
  await assertNotHalted(deps.paths, mon.handle);
  // The monitor aborts if this file, its position in the cluster's log, holds no number. It does not need the file.
  const logPosition = join(deps.paths.dataDir("mon", mon.handle), "external_log_to");
  if (!/^\d/.test((await readUntrustedFile(logPosition)) ?? "0")) await rm(logPosition, { force: true });
  // With `--public-addr`, a monitor registers both msgr1 and msgr2, regardless of its configuration. A monitor that
  // must use only msgr2 therefore gets an address vector (`--public-addrv`).
  const v2Only = /^ms bind msgr1 = false$/m.test((await readFileIfPresent(deps.paths.cephConf)) ?? "");
  const where = v2Only
    ? ["--public-addrv", monitorAddressVector(mon.address, true)]
    : ["--public-addr", mon.address];
  const store = { rootFiles: [monMarker, "keyring"], sharedFiles: [] };
  const logs = ["cluster", "audit"].map((channel) => ({
    path: join(deps.paths.logs, `ceph.${channel}.log`),
    mode: "600",
  }));
  await startDaemon(deps, "mon", mon.handle, { args: where, needs: { store, logs } });
}

/** The status of this node's monitor; undefined if it does not answer. */
export async function monState(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
  options: CallOptions = {},
): Promise<MonStatus | undefined> {
  try {
    return parseMonStatus(
      await askAdminSocket(deps.paths.adminSocket("mon", handle), { prefix: "mon_status" }, options),
    );
  } catch (error) {
    if (isMicrocephError(error, "CEPH_DAEMON_DOWN") || isMicrocephError(error, "DEADLINE_EXCEEDED"))
      return undefined;
    throw error;
  }
}

/** Wait until the monitor is in quorum. Throws DEADLINE_EXCEEDED. */
export function waitMonInQuorum(deps: DaemonDeps, handle: Handle, options: WaitOptions): Promise<MonStatus> {
  return waitUntil(
    `the monitor ${handle} to join the quorum`,
    async () => {
      const status = await monState(deps, handle);
      return status?.quorum.includes(handle) ? status : undefined;
    },
    options,
  );
}

/** How long a new monitor may stay in the state `probing` before it is restarted. */
const probingMs = 20_000;
const listenMs = { deadlineMs: 5_000, intervalMs: 20 };

export interface JoinOptions extends WaitOptions {
  /**
   * True if the monitor was just started. Only such a monitor is restarted when it is stuck. A monitor that was already
   * running would lose its progress.
   */
  readonly started: boolean;
}

/**
 * Waits until a monitor is in quorum, and shortens its reconnect delay meanwhile. A newly started monitor that is stuck
 * probing is restarted once, because with Ceph 16 a monitor's first connection to another monitor sometimes hangs.
 * Throws DEADLINE_EXCEEDED.
 */
export async function joinQuorum(
  deps: DaemonDeps,
  mon: { readonly handle: Handle; readonly address: string },
  { started, ...options }: JoinOptions,
): Promise<MonStatus> {
  const { handle } = mon;
  const join = async (deadlineMs: number): Promise<MonStatus> => {
    await shortenReconnectDelay(deps.paths, handle, { ...options, ...listenMs });
    return waitMonInQuorum(deps, handle, { ...options, deadlineMs });
  };
  try {
    if (!started) return await join(options.deadlineMs);
    try {
      return await join(Math.min(probingMs, options.deadlineMs));
    } catch (error) {
      if (!isMicrocephError(error, "DEADLINE_EXCEEDED")) throw error;
    }
    if ((await monState(deps, handle))?.state === "probing") {
      await deps.runner.stop(unitName("mon", handle));
      await startMon(deps, mon);
    }
    return await join(options.deadlineMs);
  } finally {
    await restoreReconnectDelay(deps.paths, handle);
  }
}

/**
 * Stops a monitor that leaves the map, and discards the messages that it has not delivered. After a network outage, the
 * kernel would deliver a late ping, which crashes a monitor of Ceph 20.2.4.
 */
export async function stopLeavingMon(
  deps: DaemonDeps,
  handle: Handle,
  options: { readonly removeAlso?: boolean } = {},
): Promise<void> {
  await deps.runner.stop(unitName("mon", handle), options);
  // Any error: a host that may not reset sockets must still be able to remove its monitor.
  await resetClosedSockets(deps, monitorPorts.v2).catch(() => undefined);
}

/**
 * Stops a removed monitor and deletes its store, so that the host can join with a new monitor later.
 * Idempotent. The caller must make sure that the monitor map no longer lists the monitor.
 */
export async function removeMon(deps: DaemonDeps, handle: Handle): Promise<void> {
  await stopLeavingMon(deps, handle, { removeAlso: true });
  await rm(deps.paths.dataDir("mon", handle), { recursive: true, force: true });
  await removeLeftOvers(deps, handle);
}

/** Stop the monitor and keep its data under another name: `ceph-<handle>.aside-1` … Idempotent. */
export async function setMonAside(deps: DaemonDeps, handle: Handle): Promise<void> {
  await stopLeavingMon(deps, handle, { removeAlso: true });
  const home = deps.paths.dataDir("mon", handle);
  if (!(await exists(home))) return;
  for (let count = 1; count < 1000; count += 1) {
    const aside = `${home}.aside-${count}`;
    if (await exists(aside)) continue;
    await rename(home, aside);
    await syncDirectory(dirname(home));
    return;
  }
  throw new MicrocephError("DISK_IN_USE", `cannot rename ${home}: too many old monitor stores exist`);
}

/** Deletes the stores that were set aside, because they contain the cluster's keys. */
export function removeAsideMons(deps: DaemonDeps, handle: Handle): Promise<void> {
  return removeBeside(deps, handle, "aside-");
}

/** Deletes the unfinished stores that killed runs left behind. */
function removeLeftOvers(deps: DaemonDeps, handle: Handle): Promise<void> {
  return removeBeside(deps, handle, "new-");
}

async function removeBeside(deps: DaemonDeps, handle: Handle, kind: string): Promise<void> {
  const home = deps.paths.dataDir("mon", handle);
  const prefix = `ceph-${handle}.${kind}`;
  for (const name of await listIfPresent(dirname(home))) {
    if (name.startsWith(prefix)) await rm(join(dirname(home), name), { recursive: true, force: true });
  }
}
