import type { DaemonDeps } from "../../../ceph/daemons/deps.ts";
import { readFileIfPresent } from "../../../files/atomic-file.ts";
import { type WaitOptions, waitUntil } from "../../../process/wait-until.ts";
import { graceObjectOf, type NfsRecovery, nfsPool } from "./ganesha-config.ts";

const programTimeoutMs = 20_000;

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
): RadosCommand {
  return async (args, input) => {
    const all = [...identity, "-p", nfsPool, "-N", cluster, ...args];
    const options = { deadlineMs: programTimeoutMs, ...(input === undefined ? {} : { input }) };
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
  await rados(["touch", graceObject]);
  if ((await rados(["listomapkeys", graceObject])).includes(member)) return;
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
  const isClustered =
    (await readFileIfPresent(config))?.includes("RecoveryBackend = rados_cluster;") === true;
  const isOver = async (): Promise<boolean> => {
    if (isClustered) {
      // ganesha checks only every ten seconds whether all clients are back, and when its grace object is notified.
      await rados(["notify", graceObjectOf(rank), "check"]).catch(() => undefined);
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
