// `disk replace` accepts the OSD's present disk, so repeating a finished command would erase the new OSD again.

import { z } from "zod";
import type { CallOptions } from "#ceph/command/commands.ts";
import { type LocalOsd, listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { keyPath } from "#ceph/daemons/osd/osd-encryption.ts";
import { fingerprintDisk, holdsOsd } from "#ceph/disks/disk-identity.ts";
import { kinds, osdPurgeBody } from "#control/decisions.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { checkOverview, inTerminal, mayRun, say } from "#health/text.ts";
import type { NodeContext } from "#node/node-context.ts";
import { commandsOf, runtimeOf } from "#node/runtime-of.ts";
import type { Entry } from "#state/journal/types.ts";
import { entryOf } from "../removing/disk-removal.ts";
import type { ReplacementOptions } from "./inherited-parts.ts";
import type { DiskReplacementRequest } from "./replacement-check.ts";

export const replacementKind = "disk.replace";

/** The result has the UUID of the OSD that the job has created. */
const finishedJob = z.object({ kind: z.literal(replacementKind), result: z.object({ uuid: z.string() }) });

/** Whether the last OSD that had this number was destroyed for a replacement, by any member and any version. */
export function wasVacated(entries: readonly Pick<Entry, "kind" | "state" | "body">[], osd: number): boolean {
  const purges = entries.filter(({ kind, state }) => kind === kinds.osdPurge && state === "done");
  return (
    purges.map(({ body }) => osdPurgeBody.safeParse(body).data).findLast((purge) => purge?.osd === osd)
      ?.keepId === true
  );
}

/** Whether creating the OSD again with these options would change its encryption or the place of its DB and WAL. */
export function changesLayout(
  {
    encrypted,
    isOnLuksMapping,
    unencrypted,
    wal,
    db,
  }: Pick<LocalOsd, "encrypted" | "isOnLuksMapping" | "unencrypted" | "wal" | "db">,
  { encrypt, withoutEncryption, withoutDb }: Omit<ReplacementOptions, "osd">,
): boolean {
  if (withoutDb && (wal ?? db) !== null) return true;
  if (isOnLuksMapping) return encrypt || (unencrypted !== undefined && !withoutEncryption);
  return encrypted ? withoutEncryption || unencrypted !== undefined : encrypt;
}

/**
 * Whether an earlier replacement has created the OSD on this disk, as the request describes it. An OSD that has been
 * stopped may be created again. Throws DISK_IN_USE if the OSD is merely down, as it is after a reboot.
 */
export async function isAlreadyReplaced(
  daemon: NodeContext,
  request: DiskReplacementRequest,
  call: CallOptions,
): Promise<boolean> {
  const { osd, disk } = request;
  const cluster = runtimeOf(daemon);
  const { deps } = cluster.deps.cephNode;
  const local = (await listLocalOsds(deps)).find((one) => one.osd === osd);
  if (local === undefined || local.stopped || changesLayout(local, request)) return false;
  // The journal has no record of an OSD that was destroyed with Ceph's own command.
  const created = daemon.jobs.list().map((job) => finishedJob.safeParse(job).data?.result.uuid);
  if (!wasVacated(cluster.journal.entries(), osd) && !created.includes(local.uuid)) return false;
  // The label decides, because a new disk in the same bay has the old disk's path.
  const contents = await fingerprintDisk(disk).catch((error: unknown) => {
    // The check of the new disk reports this with better advice.
    if (!isMicrocephError(error, "NOT_FOUND")) throw error;
  });
  if (!contents || !holdsOsd(contents, local.uuid)) return false;
  // The WAL and the DB have the same UUID in their labels.
  if ((await deps.guard.ownerOf(disk)) !== `osd.${osd}`) return false;
  const ceph = commandsOf(cluster);
  const entry = await entryOf(ceph, osd, call);
  if (entry.destroyed || entry.uuid !== local.uuid) return false;
  // An encrypted OSD whose key is lost runs only until its host restarts.
  if (local.encrypted && (await ceph.secret(keyPath(local.uuid), call)) === undefined) return false;
  if (entry.up) return true;
  throw new MicrocephError(
    "DISK_IN_USE",
    `the disk of osd.${osd} has already been replaced with ${disk}, but the OSD is down`,
    {
      hint: say`${checkOverview} to see why${inTerminal(say`. To erase and fill that disk again, first ${mayRun("open", { words: ["disk", "stop", String(osd)] })}`)}`,
      data: { osd },
    },
  );
}
