import { type DiskIdentity, emptyContents, holdsOsd } from "#ceph/disks/disk-identity.ts";
import { proveDisk } from "#ceph/disks/disk-probe.ts";
import { statDisk } from "#ceph/disks/disks.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import type { MemberWork } from "#node/define-job.ts";
import type { AddRequest } from "../adding/add-request.ts";
import { bindDisks, confirmDisk, type DiskReader, diskChanged, systemReader } from "../bound-disks.ts";
import type { DiskReplacementRequest } from "./replacement-check.ts";

/**
 * The new disk with its contents, followed by the disks that the new OSD inherits for its WAL and DB. `uuid` identifies
 * the old OSD. Throws DISK_CHANGED, NOT_FOUND.
 */
export async function bindReplacement(
  { disk, disks }: DiskReplacementRequest,
  uuid: string | null,
  { wal, db }: Pick<AddRequest, "wal" | "db">,
): Promise<DiskIdentity[]> {
  const contents = await systemReader.fingerprint(disk);
  const isOldDisk = uuid !== null && holdsOsd(contents, uuid);
  const { path } = await statDisk(disk);
  // An earlier version has stored only the path that the user typed.
  const present = await confirmDisk(disks, { path: disks ? path : disk, erases: !isOldDisk });
  const inherited = [wal, db].flatMap((aux) => (aux && aux.from.kind !== "match" ? aux.from.path : []));
  return [{ ...present, path, contents }, ...(await bindDisks(inherited))];
}

/** Tests the first of the bound disks, unless it belongs to an OSD. Throws DISK_FAULTY, DISK_CHANGED, DISK_IN_USE. */
export async function proveNewDisk(
  { daemon, cluster, report }: MemberWork,
  disks: readonly DiskIdentity[],
  { disk, wipe }: DiskReplacementRequest,
): Promise<void> {
  const { guard, run } = cluster.deps.cephNode.deps;
  const path = disks[0]?.path ?? disk;
  await daemon.diskTurns.run([`disk ${(await statDisk(path)).disk}`], async () => {
    if ((await guard.ownerOf(path)) !== null) return;
    report(5, `testing that ${path} stores what is written`);
    const device = await (wipe ? guard.toWipe(path) : guard.toFill(path));
    await confirmReplacement(disks);
    await proveDisk(run, device);
  });
}

/** Throws DISK_CHANGED unless all disks are still there, and the new disk has not been put to another use. */
export async function confirmReplacement(
  disks: readonly DiskIdentity[],
  reader: DiskReader = systemReader,
): Promise<void> {
  for (const { path, contents } of disks) {
    const present = await confirmDisk(disks, { path, erases: contents !== undefined }, reader).catch(
      (error: unknown) => {
        throw isMicrocephError(error, "NOT_FOUND") ? diskChanged(path, "it is no longer connected") : error;
      },
    );
    if (present.contents !== contents && present.contents !== emptyContents)
      throw diskChanged(path, "its contents have changed since it was chosen");
  }
}
