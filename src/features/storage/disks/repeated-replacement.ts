// `disk replace` accepts the OSD's present disk, so repeating a finished command would erase the new OSD again.
import { z } from "zod";
import type { CallOptions } from "../../../ceph/command/commands.ts";
import { keyPath } from "../../../ceph/daemons/osd-encryption.ts";
import { statDisk } from "../../../ceph/disks/disks.ts";
import type { NodeContext } from "../../../node/node-context.ts";
import { commandsOf, runtimeOf } from "../../../node/runtime-of.ts";
import { entryOf } from "./disk-removal.ts";
import { traitsOf } from "./inherited-parts.ts";
import { type DiskReplacementRequest, replacementRequest } from "./replacement-check.ts";

export const replacementKind = "disk.replace";

const finishedJob = z.object({
  kind: z.literal(replacementKind),
  request: replacementRequest,
  /** The UUID of the OSD that the job has created. */
  result: z.object({ uuid: z.string() }),
});
/** The other fields of a request only give consent, and do not affect the new OSD. */
const comparedFields = ["osd", "disk", "encrypt", "withoutEncryption", "withoutDb"] as const;

/** Whether an earlier job of this node has fulfilled the same request, and its OSD still works on that disk. */
export async function isAlreadyReplaced(
  daemon: NodeContext,
  request: DiskReplacementRequest,
  call: CallOptions,
): Promise<boolean> {
  const created = daemon.jobs
    .list()
    .flatMap((job) => finishedJob.safeParse(job).data ?? [])
    .filter((job) => comparedFields.every((field) => job.request[field] === request[field]))
    .map(({ result }) => result.uuid);
  if (created.length === 0) return false;
  const cluster = runtimeOf(daemon);
  const ceph = commandsOf(cluster);
  const entry = await entryOf(ceph, request.osd, call);
  if (!entry.up || !created.includes(entry.uuid)) return false;
  // After a reboot, the same path can name another disk.
  const { path } = await statDisk(request.disk);
  if ((await cluster.deps.cephNode.deps.guard.ownerOf(path)) !== `osd.${request.osd}`) return false;
  // An encrypted OSD whose key is lost runs only until its host restarts.
  const traits = await traitsOf(cluster, entry, call);
  return traits?.isEncrypted !== true || (await ceph.secret(keyPath(entry.uuid), call)) !== undefined;
}
