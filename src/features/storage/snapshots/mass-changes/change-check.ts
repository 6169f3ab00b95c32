// Checks a share for a mass change, before its snapshots or backups expire (docs/design/snapshots.md#mass-changes).

import { gunzipSync, gzipSync } from "node:zlib";
import { z } from "zod";
import { runAsAdmin } from "../../../../ceph/command/admin-task.ts";
import { messageOf } from "../../../../errors/microceph-error.ts";
import { jsonIn } from "../../../../ids/json.ts";
import type { HasClocks, RunsCephCommands, WritesDocument } from "../../../../node/member/member-roles.ts";
import { commandsOf, pathsOf } from "../../../../node/runtime-of.ts";
import { recycleBinName } from "../../share-volumes/bin-defaults.ts";
import { heldSnapshots, provisionalHoldEntry } from "../../share-volumes/change-holds.ts";
import type { Share } from "../../share-volumes/share-schema.ts";
import { findShare, shareId } from "../../share-volumes/stored-shares.ts";
import { holdsOn } from "../holds.ts";
import { snapshotOwnerOf } from "../scheduling/stored-policies.ts";
import { type ReachesSources, resolveSource } from "../sources.ts";
import { snapshotStore } from "../store.ts";
import {
  changesOf,
  forgetHeldSnapshot,
  holdAt,
  holdProvisionally,
  recordChange,
  recordFailure,
} from "./holding.ts";
import { judge, noTrend, trendSchema } from "./trend.ts";

const sampleTimeoutMs = 240_000;
const keyTimeoutMs = 30_000;

const sampledFile = z.object({
  path: z.string(),
  inodes: z.array(z.number()),
  size: z.number(),
  ctime: z.number(),
  digest: z.string(),
});
const sampleSchema = z.object({ files: z.array(sampledFile), total: z.number() });
const taskResult = z.object({ sample: sampleSchema, lost: z.array(sampledFile) });
const checkSchema = z.object({ path: z.string(), at: z.number(), sample: sampleSchema, trend: trendSchema });
type Check = z.output<typeof checkSchema>;

export type ChecksShares = ReachesSources & RunsCephCommands & Pick<WritesDocument, "document"> & HasClocks;

/** The monitors store the last check, because it has the names of files, and must be writable in a full cluster. */
function sampleKey(name: string): string {
  return `microceph/share-samples/${shareId(name)}`;
}

function decode(stored: string | undefined, { path }: Share): Check | undefined {
  if (stored === undefined) return undefined;
  const check = checkSchema.safeParse(jsonIn(gunzipSync(Buffer.from(stored, "base64")).toString())).data;
  return check?.path === path ? check : undefined;
}

async function compareWith(
  last: Check | undefined,
  cluster: ChecksShares,
  { name, fs, path: root }: Share,
  signal: AbortSignal,
): Promise<z.output<typeof taskResult>> {
  const task = {
    name: "shares.sample:run",
    request: {
      fs,
      root,
      bin: recycleBinName,
      previous: last?.sample ?? null,
      sampledAt: (last?.at ?? 0) / 1000,
    },
    failure: "could not read a sample of the files",
    launcher: ["--pdeathsig", "TERM"],
  };
  const { sample, lost } = taskResult.parse(
    await runAsAdmin(pathsOf(cluster), task, { deadlineMs: sampleTimeoutMs, signal }),
  );
  const isRestored = (file: string): boolean =>
    holdsOn(cluster, { kind: "share", name }).some(
      ({ inPlace, path }) =>
        inPlace && (path === "" || `${file}/`.toLowerCase().startsWith(`/${path}/`.toLowerCase())),
    );
  return { sample, lost: lost.filter(({ path }) => !isRestored(path)) };
}

/**
 * Compares a share with its last sample, and records the holds that follow. Any member may call this at any time. If the
 * files cannot be read, the last checked state is held. If the function throws, the caller must let nothing expire.
 */
export async function checkForMassChange(
  cluster: ChecksShares,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: keyTimeoutMs, signal };
  const share = findShare(cluster.document.view().services, name);
  const stored = await ceph.secret(sampleKey(name), call);
  if (share === undefined || share.timeMachine) {
    holdProvisionally(cluster, name, null);
    if (stored !== undefined) await ceph.removeSecret(sampleKey(name), call);
    return;
  }
  const owner = snapshotOwnerOf(cluster.document.view().services, share);
  const held = heldSnapshots(cluster.document.view().services, owner);
  const source = await resolveSource(cluster, owner, signal);
  const snapshots = await snapshotStore(cluster.deps.cephNode, source).names(signal);
  // Ceph's own commands and earlier versions ignore holds.
  for (const one of held) if (!snapshots.includes(one)) forgetHeldSnapshot(cluster, owner, one);
  const now = cluster.deps.now();
  const last = decode(stored, share);
  try {
    const { sample, lost } = await compareWith(last, cluster, share, signal);
    // Another check has finished meanwhile, perhaps at the end of a restore.
    if ((await ceph.secret(sampleKey(name), call)) !== stored)
      return await checkForMassChange(cluster, name, signal);
    const { onsets, reported } = last?.trend ?? noTrend;
    const { trend, change } = judge(
      { onsets, reported: changesOf(cluster, share).length > 0 ? reported : null },
      {
        sampledAt: last?.at ?? now,
        now,
        totalFiles: last?.sample.total ?? 0,
        sampledFiles: last?.sample.files.length ?? 0,
        lostVersions: lost.map(({ ctime }) => 1000 * ctime),
      },
    );
    const hold = change && holdAt(change.intactAt, share, owner, snapshots);
    if (hold !== null && change?.isDetected) recordChange(cluster, hold);
    // Only a further loss renews a provisional hold that the owner has released.
    const isReleased =
      lost.length === 0 &&
      provisionalHoldEntry.get(cluster.document.view().services, shareId(name)) === undefined;
    holdProvisionally(
      cluster,
      name,
      hold === null || change?.isDetected || isReleased ? null : { ...hold, failure: null },
    );
    // The sample is replaced last, so that the next check finds the same change after a crash.
    const check: Check = { path: share.path, at: now, sample, trend };
    await ceph.setSecret(sampleKey(name), gzipSync(JSON.stringify(check)).toString("base64"), call);
  } catch (error) {
    signal.throwIfAborted();
    recordFailure(cluster, holdAt(last?.at ?? now, share, owner, snapshots), messageOf(error), now);
  }
}
