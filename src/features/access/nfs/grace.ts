import { setTimeout as delay } from "node:timers/promises";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { readFileIfPresent } from "#files/atomic-file.ts";
import { type WaitOptions, waitUntil } from "#process/wait-until.ts";
import { graceObjectOf, type NfsRecovery, nfsPool } from "./ganesha-config.ts";
import { omapValuesIn, slowClientsText } from "./slow-clients.ts";
import type { NfsConfig } from "./spec.ts";

const programTimeoutMs = 20_000;
/** Clients that are in use reclaim their locks within this time after a failover. */
const promptReclaimMs = 30_000;
/** This timeout is short, because commands wait for the list of clients and can continue without it. */
const listingTimeoutMs = 4_000;

/**
 * The recovery backend that works with a version of ganesha. Up to ganesha 6, `rados_ng` loses no client over any
 * number of restarts. In ganesha 9 it forgets the clients that reclaimed their locks in time. In that version, the Ceph
 * FSAL also frees at each mount the node ID that `rados_ng` and `rados_kv` lend it (`rados_kv_get_nodeid`), so a second
 * export, or an export that is added after the start, crashes the gateway.
 */
export function nfsRecovery(major: number): NfsRecovery {
  return major >= 7 ? "rados_cluster" : "rados_ng";
}

export interface NfsClients {
  /** The path of ganesha's configuration file. */
  readonly config: string;
  /** The arguments with which `rados` authenticates as this gateway. */
  readonly identity: readonly string[];
  /** The ID of the NFS cluster. */
  readonly cluster: string;
  readonly rank: number;
}

type RadosCommand = (args: readonly string[], input?: string) => Promise<string>;

function radosOf(
  deps: Pick<DaemonDeps, "run">,
  { identity, cluster }: Pick<NfsClients, "identity" | "cluster">,
  deadlineMs: number = programTimeoutMs,
): RadosCommand {
  return async (args, input) => {
    const all = [...identity, "-p", nfsPool, "-N", cluster, ...args];
    const options = { deadlineMs, ...(input === undefined ? {} : { input }) };
    return (await deps.run("rados", all, options)).stdout;
  };
}

/**
 * With `rados_cluster`, a gateway starts only if it is a member of a grace database, whose members wait for each
 * other's clients (ganesha-rados-grace(8)). Each gateway gets a database of its own, so that an offline gateway delays
 * no other. The client records of an older ganesha are copied, so that those clients can reclaim their locks too.
 * Idempotent.
 */
export async function joinGrace(
  deps: Pick<DaemonDeps, "run">,
  { identity, cluster, rank }: Omit<NfsClients, "config">,
): Promise<void> {
  const rados = radosOf(deps, { identity, cluster });
  const [graceObject, member, recoveryObject] = [graceObjectOf(rank), `node${rank}`, `node${rank}_recov`];
  // The listing fails if the object does not exist yet.
  const members = await rados(["listomapkeys", graceObject]).catch(async () => {
    await rados(["touch", graceObject]);
    return rados(["listomapkeys", graceObject]);
  });
  if (members.includes(member)) return;
  await rados(["touch", recoveryObject]);
  await rados(["--target-nspace", cluster, "cp", recoveryObject, `rec-${"1".padStart(16, "0")}:${member}`]);
  // The object holds two 64-bit numbers. The current epoch is 1, and the recovery epoch is 0: nothing is being
  // reclaimed.
  const epochs = Buffer.alloc(16);
  epochs.writeBigUInt64LE(1n);
  await rados(["put", graceObject, "-"], epochs.toString("latin1"));
  // This flag says that the member enforces the grace period: it grants no lock that another client may still reclaim.
  await rados(["setomapval", graceObject, member, "\u0002"]);
}

/** The addresses of the gateways that watch this rank's grace object, such as `192.0.2.1:0/3398239`. */
export async function graceWatchers(
  deps: Pick<DaemonDeps, "run">,
  { identity, cluster, rank }: Omit<NfsClients, "config">,
): Promise<string[]> {
  const output = await radosOf(deps, { identity, cluster })(["listwatchers", graceObjectOf(rank)]);
  return [...output.matchAll(/^watcher=(\S+\/\d+) /gm)].flatMap(([, address]) => address ?? []);
}

/** Names the clients for whose protocol version a gateway waits its whole grace period; null if there is none. */
export async function describeSlowClients(
  { cluster, rank, minVersion }: Pick<NfsConfig, "cluster" | "rank" | "minVersion">,
  deps: Pick<DaemonDeps, "paths" | "run">,
): Promise<string | null> {
  if (minVersion > 0) return null;
  const identity = ["-c", deps.paths.cephConf, "--keyring", deps.paths.adminKeyring];
  const rados = radosOf(deps, { identity, cluster }, listingTimeoutMs);
  const objects = (await rados(["ls"])).split("\n");
  // `rados_cluster` has one object for each epoch, and two during a grace period. `rados_ng` has a single object.
  const epochs = objects.filter((name) => name.startsWith("rec-") && name.endsWith(`:node${rank}`));
  const current = epochs.length > 0 ? epochs : objects.filter((name) => name === `node${rank}_recov`);
  const dumps = await Promise.all(current.map((name) => rados(["listomapvals", name])));
  return slowClientsText(dumps.flatMap(omapValuesIn));
}

async function hasGraceObject(config: string): Promise<boolean> {
  return (await readFileIfPresent(config))?.includes("RecoveryBackend = rados_cluster;") === true;
}

/** ganesha checks only every ten seconds whether all clients are back, and when its grace object is notified. */
async function requestCheck(rados: RadosCommand, rank: number): Promise<void> {
  await rados(["notify", graceObjectOf(rank), "check"]).catch(() => undefined);
}

/** Makes a new gateway end its grace period as soon as all of its clients are back. Active clients return at once. */
export async function promptGraceChecks(
  deps: Pick<DaemonDeps, "run">,
  clients: NfsClients,
  isInGrace: () => Promise<boolean>,
  signal: AbortSignal,
): Promise<void> {
  if (!(await hasGraceObject(clients.config))) return;
  const since = performance.now();
  for (let elapsedMs = 0; elapsedMs < promptReclaimMs; elapsedMs = performance.now() - since) {
    await delay(elapsedMs < 2_000 ? 100 : 500, undefined, { signal });
    if (!(await isInGrace())) return;
    await requestCheck(radosOf(deps, clients), clients.rank);
  }
}

/**
 * Waits until every client of the previous run has reclaimed its locks, or until ganesha stops waiting. With
 * `rados_cluster`, ganesha then clears its flag in the grace database. With `rados_ng` it rewrites its list of clients,
 * unless the list was empty. Throws DEADLINE_EXCEEDED.
 * @param since a time before the gateway's current run, in milliseconds of this host's clock
 */
export async function waitClaimed(
  deps: Pick<DaemonDeps, "run">,
  { config, identity, cluster, rank }: NfsClients,
  since: number,
  wait: WaitOptions,
): Promise<void> {
  const rados = radosOf(deps, { identity, cluster });
  const recoveryObject = `node${rank}_recov`;
  const isClustered = await hasGraceObject(config);
  const isOver = async (): Promise<boolean> => {
    if (isClustered) {
      await requestCheck(rados, rank);
      return !needsGrace(await rados(["listomapvals", graceObjectOf(rank)]));
    }
    return (
      (await rados(["listomapkeys", recoveryObject])).trim() === "" ||
      writtenAt(await rados(["stat2", recoveryObject])) >= since
    );
  };
  await waitUntil(
    `clients of the NFS gateway ${cluster}.${rank} to reclaim their locks`,
    async () => ((await isOver()) ? true : undefined),
    { intervalMs: 500, ...wait },
  );
}

/**
 * Parses the time in `.nfs/node0_recov mtime 2026-01-02T03:04:05.678901+0000, size 0` (rados(8), `stat2`) to
 * milliseconds.
 */
function writtenAt(output: string): number {
  const [, time = "", zone = ""] = / mtime (\S+\.\d{3})\d*([+-]\d{4}),/.exec(output) ?? [];
  return Date.parse(`${time}${zone.slice(0, 3)}:${zone.slice(3)}`);
}

/** Reads the lowest bit (RADOS_GRACE_NEED_GRACE in rados_grace.c) from a hex dump such as `00000000  03    |.|`. */
function needsGrace(output: string): boolean {
  const [, flags = "0"] = /^0+ {2}([0-9a-f]{2})\s/m.exec(output) ?? [];
  return (Number.parseInt(flags, 16) & 1) === 1;
}
