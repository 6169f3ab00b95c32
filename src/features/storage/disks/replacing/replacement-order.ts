// Unless the owner says otherwise, the old disk is erased first only if it has nothing left to offer.
import type { CallOptions } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { erasureFacts } from "#features/cluster/permits/erasure-facts.ts";
import { publishedFault } from "#health/osd-faults.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { NodeContext } from "#node/node-context.ts";
import { commandsOf, runtimeOf } from "#node/runtime-of.ts";
import { entryOf } from "../removing/disk-removal.ts";
import { storedTraits } from "./inherited-parts.ts";
import { isAlreadyReplaced } from "./repeated-replacement.ts";
import type { DiskReplacementRequest } from "./replacement-check.ts";

/** Whether a request that names no order must keep the old OSD until the new disk has the data. Throws NOT_FOUND. */
export async function keepsOldDisk(
  daemon: NodeContext,
  request: DiskReplacementRequest,
  call: CallOptions,
): Promise<boolean> {
  const { osd } = request;
  const cluster = runtimeOf(daemon);
  const ceph = commandsOf(cluster);
  const { uuid, up, destroyed } = await entryOf(ceph, osd, call);
  if (destroyed || (await isAlreadyReplaced(daemon, request, call))) return false;
  if (up) return true;
  const reports = Object.values(cluster.document.view().nodes).flatMap(({ osds }) =>
    osds.filter((one) => one.uuid === uuid),
  );
  // A replacement that has failed halfway leaves an OSD without a disk.
  if (reports.length === 0) return (await storedTraits(ceph, osd, call)) === null;
  // A disk that has left its bay may be intact.
  const isAbsent = reports.some((one) => publishedFault(one).fault === "data-missing");
  return isAbsent || !erasureFacts(cluster, osd).hasFailed;
}

/** Throws DISK_CHANGED if the old disk was to be erased first because it had failed, and now works again. */
export function confirmStillFailed(
  cluster: MemberContext,
  { osd, onlyIfFailed }: DiskReplacementRequest,
): void {
  if (!onlyIfFailed || !cluster.cephView.osds?.get(osd)?.up || erasureFacts(cluster, osd).hasFailed) return;
  throw new MicrocephError("DISK_CHANGED", `osd.${osd} was kept, because its disk works again`, {
    hint: "Run the command again. It then fills the new disk before it erases the old one.",
    data: { osd },
  });
}
