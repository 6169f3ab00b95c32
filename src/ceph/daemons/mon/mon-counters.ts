import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { withTemporaryFile } from "#files/temporary-file.ts";
import { jsonIn } from "#ids/json.ts";
import type { RunOptions } from "#process/run-program.ts";
import type { DaemonDeps } from "../deps.ts";
import { runBound } from "../run-bound.ts";
import { lastCommittedIn } from "./mon-store.ts";

// An OSD acknowledges a write without storing it if the request's ID is in the placement group's log (osd_reqid_t).
// That ID consists of the sender's client ID, or for a metadata server its rank and the epoch of the FSMap in which it
// got the rank, and of a number that starts at 1. Ceph's tool starts both counters of a rebuilt monitor from zero.

const origin = Date.UTC(2020, 0, 1);
/** Ceph stores an incarnation in 31 bits. Half of that range is for the clock, which fills it in 2054. */
const maxSeconds = 2 ** 30;
const epochsPerOsdEpoch = 64;
/** Client IDs stay below 2^47, so JSON represents them exactly. */
const clientIdsPerEpoch = 2 ** 16;

const osdMapSchema = z.object({
  epoch: z.int(),
  modified: z.string().transform(Date.parse).pipe(z.number()),
});

/**
 * The first FSMap epoch and client ID of a rebuilt monitor. They grow faster with time than Ceph's counters do, so they
 * exceed every earlier value without a record of it. If the clock is behind, the newest OSD map provides the time, and
 * its epoch still separates two rebuilds.
 */
export function firstCounters(
  osdMap: { readonly epoch: number; readonly modified: number },
  now: number,
): { readonly fsEpoch: number; readonly clientId: number } {
  const seconds = Math.floor((Math.max(now, osdMap.modified, origin) - origin) / 1000);
  const fsEpoch = Math.min(seconds, maxSeconds) + osdMap.epoch * epochsPerOsdEpoch;
  return { fsEpoch, clientId: fsEpoch * clientIdsPerEpoch };
}

/** An FSMap without file systems, in version 7 of FSMap::encode, which Ceph 16 and later read. */
function emptyFsMap(epoch: number): Buffer {
  const map = Buffer.alloc(76);
  map.set([7, 6]);
  map.writeUInt32LE(map.length - 6, 2);
  map.writeUInt32LE(epoch, 6);
  map.writeBigUInt64LE(1n, 10); // next_filesystem_id
  map.writeInt32LE(-1, 18); // legacy_client_fscid; three empty sets of features follow
  map[58] = 1; // enable_multiple; four empty lists follow
  map[75] = 1; // ever_enabled_multiple
  return map;
}

/** A version of the auth database with one AuthMonitor::Incremental of the type GLOBAL_ID. */
function clientIdIncrement(clientId: number): Buffer {
  const increment = Buffer.alloc(19);
  increment.set([1, 2, 2]);
  increment.writeUInt32LE(increment.length - 7, 3);
  increment.writeBigUInt64LE(BigInt(clientId), 11);
  return increment;
}

/** Writes `firstCounters` into a store that has the OSDs' maps, and that no monitor has opened yet. */
export async function advanceCounters(deps: DaemonDeps, home: string, options: RunOptions): Promise<void> {
  const storeTool = async (...args: string[]): Promise<string> =>
    (await runBound(deps, "ceph-monstore-tool", [home, ...args], options)).stdout;
  const put = (...args: string[]): Promise<unknown> =>
    runBound(deps, "ceph-kvstore-tool", ["rocksdb", join(home, "store.db"), "set", ...args], options);
  await withTemporaryFile(deps.paths.run, null, async (file) => {
    const commit = async (service: string, version: number, value: Buffer): Promise<void> => {
      await writeFile(file, value);
      await put(service, String(version), "in", file);
      await put(service, "last_committed", "ver", String(version));
    };
    await storeTool("get", "osdmap", "--", "--out", file);
    const { stdout } = await runBound(deps, "osdmaptool", [file, "--dump", "json"], options);
    const { fsEpoch, clientId } = firstCounters(osdMapSchema.parse(jsonIn(stdout)), Date.now());
    const authVersion = lastCommittedIn(await storeTool("show-versions", "--", "--map-type", "auth"));
    await commit("auth", authVersion + 1, clientIdIncrement(clientId));
    await commit("mdsmap", fsEpoch, emptyFsMap(fsEpoch));
    await put("mdsmap", "first_committed", "ver", String(fsEpoch));
  });
}
