import { join } from "node:path";
import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { listLocalOsds, stopOsd, stoppedMarker } from "#ceph/daemons/osd/osd.ts";
import { readFileIfPresent, writeFileAtomic } from "#files/atomic-file.ts";
import type { OsdId } from "#ids/ids.ts";

// An OSD that served placement groups under the rolled-back monitor can have a later `last_epoch_started` than the OSDs
// with the newest data. Peering would then prefer its log and undo every write since the snapshot. The rolled-back OSDs
// are therefore held back until the other OSDs have activated the placement groups without them.

/** The content of the stopped marker, which tells these OSDs from those that an operator has stopped. */
const heldMark = "rolled back\n";

const groupsSchema = z.object({
  pg_stats: z.array(z.object({ pgid: z.string().max(32), state: z.string(), acting: z.array(z.int()) })),
});
const mappingSchema = z.object({ acting: z.array(z.int()) });

/** Stops this node's OSDs, and keeps them stopped across a reboot. Idempotent. */
export async function holdOsds(deps: DaemonDeps): Promise<void> {
  for (const { osd, stopped } of await listLocalOsds(deps)) {
    if (!stopped) await writeFileAtomic(markerOf(deps, osd), heldMark);
    await stopOsd(deps, osd);
  }
}

export async function heldOsds(deps: Pick<DaemonDeps, "paths">): Promise<OsdId[]> {
  const held: OsdId[] = [];
  for (const { osd } of await listLocalOsds(deps)) {
    if ((await readFileIfPresent(markerOf(deps, osd))) === heldMark) held.push(osd);
  }
  return held;
}

/** What has to happen before the held OSDs may start; null if nothing. `elsewhere` are the other hosts' OSDs. */
export async function obstacleToRelease(
  ceph: Pick<CephCommands, "run" | "osdDump" | "osdStat">,
  { held, elsewhere }: { readonly held: readonly number[]; readonly elsewhere: readonly number[] },
  call: CallOptions,
): Promise<string | null> {
  const { epoch, osds } = await ceph.osdDump(call);
  const up: readonly number[] = osds.flatMap(({ id, up }) => (up ? id : []));
  const listedAsUp = held.filter((osd) => up.includes(osd));
  if (listedAsUp.length > 0) {
    await ceph.run(["osd", "down", ...listedAsUp.map(String)], call);
    return "Ceph to mark this node's OSDs down";
  }
  const down = osds.find((osd) => osd.in && !osd.up && elsewhere.includes(osd.id));
  if (down !== undefined) return `osd.${down.id} to come up`;
  const { pg_stats: groups } = parseAnswer(
    "pg dump",
    groupsSchema,
    await ceph.run(["pg", "dump", "pgs_brief"], call),
  );
  for (const { pgid, state, acting } of groups) {
    const hasPeered = /active|peered|down|incomplete/.test(state) && !state.includes("stale");
    if (hasPeered && !acting.some((osd) => held.includes(osd))) continue;
    // Nobody reports a placement group that has no replica on a running OSD.
    const mapping = parseAnswer("pg map", mappingSchema, await ceph.run(["pg", "map", pgid], call));
    if (mapping.acting.some((osd) => up.includes(osd))) return `placement group ${pgid} to peer`;
  }
  return (await ceph.osdStat(call)).epoch === epoch ? null : "the OSD map to settle";
}

function markerOf({ paths }: Pick<DaemonDeps, "paths">, osd: OsdId): string {
  return join(paths.dataDir("osd", osd), stoppedMarker);
}
