import { randomUUID } from "node:crypto";
import type { CallOptions } from "#ceph/command/commands.ts";
import { osdParts, ownStore } from "#ceph/daemons/osd/osd-parts.ts";
import { fingerprintDisk, holdsOsd } from "#ceph/disks/disk-identity.ts";
import { statDisk } from "#ceph/disks/disks.ts";
import { readTable } from "#ceph/disks/partitions.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import type { Forecast } from "#ceph/placement/forecast.ts";
import { overfullOsds, overfullText, summarize } from "#ceph/placement/obstacles.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import type { AddRequest } from "../adding/add-request.ts";
import { inheritedPartitions } from "../adding/choose-disks.ts";
import { additions, placeChanges, planHostPlace } from "../host-place.ts";
import { entryOf, leaverOf } from "../removing/disk-removal.ts";
import { planSpare } from "../removing/removal-check.ts";
import type { RemovalVerdict } from "../removing/removal-verdict.ts";
import { eraseFirstHint } from "./erase-first-hint.ts";
import { inheritedFields, traitsOf } from "./inherited-parts.ts";
import { checkNewDisk, type DiskReplacementRequest } from "./replacement-check.ts";

interface AddFirstPlan {
  /** The UUID of the old OSD. */
  readonly uuid: string;
  readonly inherited: Pick<AddRequest, "encrypt" | "wal" | "db" | "deviceClass">;
  /** The verdict on removing the old OSD from a cluster that has the new one. */
  readonly verdict: Pick<RemovalVerdict, "forecast" | "losses" | "refusal">;
}

/** The removal's own message would recommend options of `disk remove`, or this very command. */
function reasonOf({ code, data, message }: MicrocephError, forecast: Forecast, osd: number): string {
  if (code === "DOWNGRADE_UNCONFIRMED")
    return `too few hosts or racks would have disks afterwards. Install the new disk in the host of osd.${osd}`;
  if (data.overfull === undefined) return message;
  const causes = overfullOsds(forecast).map((one) => overfullText(one, forecast.ratios.nearfull));
  return `${summarize(causes)}. Use a larger disk, or delete data first`;
}

/** Checks that the new OSD can exist beside the old one, and take its data. Changes nothing. Throws like `checkNewDisk`. */
export async function planAddFirst(
  cluster: MemberContext,
  request: DiskReplacementRequest,
  call: CallOptions,
): Promise<AddFirstPlan> {
  const { osd } = request;
  const { deps, placement } = cluster.deps.cephNode;
  const entry = await entryOf(commandsOf(cluster), osd, call, request.uuids);
  const traits = await traitsOf(cluster, entry, call);
  const { path, bytes } = await checkNewDisk(cluster, request, traits);
  const fields = await inheritedFields(traits, cluster.handle, request);
  const hint = eraseFirstHint(osd);
  const refusal = (code: MicrocephError["code"], reason: string): MicrocephError =>
    new MicrocephError(code, `${path} cannot be added first, because ${reason}`, { hint, data: { osd } });

  const isOldDisk =
    (await deps.guard.ownerOf(path)) === `osd.${osd}` &&
    (entry.up ||
      holdsOsd(await fingerprintDisk(path), entry.uuid) ||
      (await deps.guard.toErase(path, ownStore(entry.uuid, await osdParts(deps, entry.id)))) !== null);
  const noRoom = await inheritedPartitions(fields, {
    inspect: statDisk,
    readTable: (carrier) => readTable(carrier, deps),
    newUuid: randomUUID,
  }).then(
    () => [fields.wal, fields.db].some((aux) => aux?.from.kind === "device"),
    (error: unknown) => isMicrocephError(error, "DISK_FULL") || Promise.reject(error),
  );

  const snapshot = await placement.read({ ...call, withoutUsage: true });
  const deviceClass = new CrushTree(snapshot.crush).classOf(osd);
  const joining = { sizeBytes: bytes, ...(deviceClass !== null && { deviceClass }) };
  const place = await planHostPlace(cluster, snapshot, [joining], call);
  const given = [...placeChanges(cluster.handle, place), ...additions(cluster.handle, [joining])];
  const consent = { confirmDowngrade: false, prohibitScaledown: false };
  const removal = await planSpare(
    cluster,
    { ...leaverOf(osd), how: "add another disk" },
    consent,
    call,
    given,
  );
  const obstacle =
    (isOldDisk && refusal("DISK_IN_USE", `it is the disk of osd.${osd}`)) ||
    (noRoom &&
      refusal("DB_DEVICE_NEEDED", `the DB or WAL device of osd.${osd} has no space for a second OSD`)) ||
    (removal.refusal && refusal(removal.refusal.code, reasonOf(removal.refusal, removal.forecast, osd)));
  return {
    uuid: entry.uuid,
    inherited: { ...fields, ...(deviceClass !== null && { deviceClass }) },
    verdict: { ...removal, refusal: obstacle },
  };
}
