import { type DiskIdentity, emptyContents, holdsOsd } from "../../../../ceph/disks/disk-identity.ts";
import { statDisk } from "../../../../ceph/disks/disks.ts";
import { isMicrocephError } from "../../../../errors/microceph-error.ts";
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
