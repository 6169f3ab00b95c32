import type { DaemonDeps } from "../../ceph/daemons/deps.ts";
import { type WaitOptions, waitUntil } from "../../ceph/daemons/wait-until.ts";
import { readFileIfPresent } from "../../files/atomic-file.ts";
import { graceOf, type NfsRecovery, nfsPool } from "./ganesha-config.ts";
import { nfsVersion } from "./ganesha-program.ts";

const programMs = 20_000;

/**
 * The way that the installed ganesha is right with. `rados_ng` loses nobody over any number of restarts up to ganesha 6.
 * In ganesha 9 it forgets who claimed in time, and its FSAL for Ceph frees at each mount the name that `rados_ng` and
 * `rados_kv` lend it (`rados_kv_get_nodeid`): the second export, or one more after the start, ends the gateway.
 */
export async function nfsRecovery(deps: Pick<DaemonDeps, "run">): Promise<NfsRecovery> {
  return Number.parseInt((await nfsVersion(deps)) ?? "", 10) >= 7 ? "rados_cluster" : "rados_ng";
}

export interface NfsClients {
  /** ganesha's configuration file. */
  readonly config: string;
  /** Words by which `rados` acts as this gateway. */
  readonly identity: readonly string[];
  /** Name of the service. */
  readonly cluster: string;
  readonly rank: number;
}

type Ask = (words: readonly string[], input?: string) => Promise<string>;

function radosOf(
  deps: Pick<DaemonDeps, "run">,
  { identity, cluster }: Pick<NfsClients, "identity" | "cluster">,
): Ask {
  return async (words, input) => {
    const all = [...identity, "-p", nfsPool, "-N", cluster, ...words];
    const options = { deadlineMs: programMs, ...(input === undefined ? {} : { input }) };
    return (await deps.run("rados", all, options)).stdout;
  };
}

/**
 * With `rados_cluster` a gateway starts only as a member of those that wait for each other's clients
 * (ganesha-rados-grace(8)). Each is alone in a list of its own, so that one which is away holds up nobody. Clients that
 * an older ganesha knew may claim their locks, too. Idempotent.
 */
export async function joinGrace(
  deps: Pick<DaemonDeps, "run">,
  { identity, cluster, rank }: Omit<NfsClients, "config">,
): Promise<void> {
  const ask = radosOf(deps, { identity, cluster });
  const [list, member, former] = [graceOf(rank), `node${rank}`, `node${rank}_recov`];
  await ask(["touch", list]);
  if ((await ask(["listomapkeys", list])).includes(member)) return;
  await ask(["touch", former]);
  await ask(["--target-nspace", cluster, "cp", former, `rec-${"1".padStart(16, "0")}:${member}`]);
  // Two numbers of 64 bits: this is the first term, and nobody claims anything from an earlier one.
  const begin = Buffer.alloc(16);
  begin.writeBigUInt64LE(1n);
  await ask(["put", list, "-"], begin.toString("latin1"));
  // It lets nobody in who would take what others may claim.
  await ask(["setomapval", list, member, "\u0002"]);
}

/**
 * Wait until every client of the former run has claimed its locks again, or ganesha stops waiting for them: then it
 * takes its mark off the list (`rados_cluster`), or writes down at once who they are now (`rados_ng`), if there was one.
 * `since`: by this host's clock, in milliseconds, a moment when it did not run. Throws DEADLINE_EXCEEDED.
 */
export async function waitClaimed(
  deps: Pick<DaemonDeps, "run">,
  { config, identity, cluster, rank }: NfsClients,
  since: number,
  wait: WaitOptions,
): Promise<void> {
  const ask = radosOf(deps, { identity, cluster });
  const former = `node${rank}_recov`;
  const isClustered =
    (await readFileIfPresent(config))?.includes("RecoveryBackend = rados_cluster;") === true;
  const isOver = async (): Promise<boolean> =>
    isClustered
      ? !needsGrace(await ask(["listomapvals", graceOf(rank)]))
      : (await ask(["listomapkeys", former])).trim() === "" ||
        writtenAt(await ask(["stat2", former])) >= since;
  await waitUntil(
    `clients of the NFS gateway ${cluster}.${rank} to reclaim their locks`,
    async () => ((await isOver()) ? true : undefined),
    { intervalMs: 500, ...wait },
  );
}

/** Milliseconds; of `.nfs/node0_recov mtime 2026-01-02T03:04:05.678901+0000, size 0` (rados(8), `stat2`). */
function writtenAt(said: string): number {
  const [, time = "", zone = ""] = / mtime (\S+\.\d{3})\d*([+-]\d{4}),/.exec(said) ?? [];
  return Date.parse(`${time}${zone.slice(0, 3)}:${zone.slice(3)}`);
}

/** Of `value (1 bytes) :`, `00000000  03    |.|`: the lowest bit (rados_grace.c, RADOS_GRACE_NEED_GRACE). */
function needsGrace(said: string): boolean {
  const [, flags = "0"] = /^0+ {2}([0-9a-f]{2})\s/m.exec(said) ?? [];
  return (Number.parseInt(flags, 16) & 1) === 1;
}
