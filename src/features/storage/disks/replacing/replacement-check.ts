import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import type { CallOptions } from "#ceph/command/commands.ts";
import { checkOsdSize } from "#ceph/daemons/osd/osd-size.ts";
import { diskIdentity } from "#ceph/disks/disk-identity.ts";
import { statDisk } from "#ceph/disks/disks.ts";
import { encryptionSupport, notSupported } from "#ceph/disks/luks.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import { predictor } from "#ceph/placement/gate.ts";
import { readReported } from "#ceph/placement/read-reported.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { mention, say, withCommand, worded } from "#health/text.ts";
import { namesByHandle } from "#node/member/cluster-report.ts";
import { expectedRoles } from "#node/member/expected-roles.ts";
import { inMaintenance } from "#node/member/maintained-osds.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { boundUuids } from "../bound-osd.ts";
import type { replaceDiskRequest } from "../contract.ts";
import { type HostCluster, placeChanges, planHostPlace } from "../host-place.ts";
import { inheritedFields, type OsdTraits } from "./inherited-parts.ts";
import {
  judgeReplacement,
  type ReplacementQuestion,
  type ReplacementVerdict,
} from "./replacement-verdict.ts";

/** The stored request of a `disk replace` job. The defaults apply to the jobs of earlier versions. */
export const replacementRequest = z.object({
  osd: z.int().min(0),
  uuids: boundUuids,
  disk: z.string(),
  /** The new disk as it was when the request was accepted; empty if it did not exist. */
  disks: z.array(diskIdentity).optional(),
  wipe: z.boolean(),
  encrypt: z.boolean(),
  withoutEncryption: z.boolean().default(false),
  withoutDb: z.boolean().default(false),
  bypass: z.boolean(),
  confirmNoRedundancy: z.boolean().default(false),
  /** Set if the owner has not asked to erase the old disk first. */
  onlyIfFailed: z.boolean().optional(),
});
export type DiskReplacementRequest = Shape<typeof replacementRequest>;

export function replacementOf(
  request: Shape<typeof replaceDiskRequest> & { readonly osdid: number },
): DiskReplacementRequest {
  return {
    osd: request.osdid,
    disk: request.path,
    wipe: request.wipe,
    encrypt: request.encrypt,
    withoutEncryption: request.without_encryption ?? false,
    withoutDb: request.without_db ?? false,
    bypass: request.bypass_safety_checks,
    confirmNoRedundancy: request.confirm_no_redundancy,
    onlyIfFailed: requestedAddFirst(request) === undefined,
  };
}

/** Undefined if the request leaves the order to the state of the old disk. */
export function requestedAddFirst(request: Shape<typeof replaceDiskRequest>): boolean | undefined {
  return request.add_first ?? (request.bypass_safety_checks ? false : undefined);
}

/** Changes nothing. Throws if the disk cannot be used, or if the new OSD cannot inherit the old one's `traits`. */
export async function checkNewDisk(
  cluster: KnowsMembers & Pick<MemberContext, "deps" | "handle">,
  request: DiskReplacementRequest,
  traits: OsdTraits,
): Promise<ReplacementQuestion["disk"]> {
  const { deps } = cluster.deps.cephNode;
  const { encrypt, wal, db } = await inheritedFields(traits, cluster.handle, request);
  if (encrypt || wal?.encrypt || db?.encrypt) {
    const support = await encryptionSupport(deps);
    if (!support.supported) throw notSupported(support.reason);
  }
  const { osd, disk, wipe } = request;
  const { path, bytes } = await statDisk(disk).catch((error: unknown) => {
    if (!isMicrocephError(error, "NOT_FOUND")) throw error;
    throw new MicrocephError("NOT_FOUND", `${disk.slice(0, 200)} does not exist on ${ownName(cluster)}`, {
      cause: error,
      hint: worded(
        say`if the new disk is in another node, add --target NODE. ${mention("listDisks")} shows the available disks of all nodes`,
        say`choose the disk again`,
      ),
    });
  });
  checkOsdSize(bytes, path);
  // Its own disk is emptied before it is used again.
  const owner = await deps.guard.ownerOf(path);
  if (owner === `osd.${osd}`) return { path, bytes };
  await deps.guard.check(disk, { wipe }).catch((cause: unknown) => {
    if (owner === null || !isMicrocephError(cause, "DISK_IN_USE")) throw cause;
    const hint = say`choose another disk. If an interrupted replacement has added ${owner}, finish it${withCommand("removeDisk", { osd })}`;
    throw new MicrocephError(cause.code, cause.message, { cause, hint, data: cause.data });
  });
  return { path, bytes };
}

function ownName(cluster: KnowsMembers & Pick<MemberContext, "handle">): string {
  return namesByHandle(cluster).get(cluster.handle) ?? cluster.handle;
}

/**
 * Predicts the effect of replacing an OSD's disk with a disk of this node. If the old disk is in another node, the
 * prediction includes the OSD's move to this node in the CRUSH map. Throws ZONE_NEEDED.
 */
export async function predictReplacement(
  cluster: HostCluster,
  { osd, bypass, confirmNoRedundancy }: DiskReplacementRequest,
  disk: ReplacementQuestion["disk"],
  call: CallOptions,
): Promise<{ snapshot: PlacementSnapshot; verdict: ReplacementVerdict }> {
  const { placement } = cluster.deps.cephNode;
  const snapshot = await (bypass ? placement.read(call) : readReported(placement, call, [osd]));
  const tree = new CrushTree(snapshot.crush);
  const [host, deviceClass] = [cluster.handle, tree.classOf(osd)];
  const joining = { sizeBytes: disk.bytes, ...(deviceClass !== null && { deviceClass }) };
  const moves = tree.above(osd, "host") !== host && !isGuest(cluster.journal.entries());
  const place = moves && (await planHostPlace(cluster, snapshot, [joining], call));
  const [waiting] = place ? place.warnings : [];
  if (waiting !== undefined)
    throw new MicrocephError("ZONE_NEEDED", `osd.${osd} cannot move, because ${waiting}`, { data: { osd } });
  const move = place && {
    host,
    name: ownName(cluster),
    before: placeChanges(host, place),
    roles: expectedRoles(cluster, 0),
  };
  const question = {
    osd,
    disk,
    bypass,
    confirmNoRedundancy,
    maintenance: inMaintenance(cluster),
    ...(move && { move }),
  };
  return {
    snapshot,
    verdict: await judgeReplacement(snapshot, question, predictor(placement, snapshot, call.signal)),
  };
}
