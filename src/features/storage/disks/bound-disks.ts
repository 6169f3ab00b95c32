// A job can wait for hours and resume after a reboot, when the path of a disk may refer to another disk.
import {
  type DiskIdentity,
  emptyContents,
  fingerprintDisk,
  identifyDisk,
} from "#ceph/disks/disk-identity.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { Call } from "#node/call.ts";

/** The disks that a job may write to; undefined in the jobs of earlier versions. */
export type BoundDisks = readonly DiskIdentity[] | undefined;

export interface DiskReader {
  readonly identify: (path: string) => Promise<DiskIdentity>;
  readonly fingerprint: (path: string) => Promise<string>;
}

export const systemReader: DiskReader = {
  identify: (path) => identifyDisk(path),
  fingerprint: (path) => fingerprintDisk(path),
};

/** Identifies disks when a request is accepted. A path that is not a disk is omitted, because the job reports it. */
export async function bindDisks(
  paths: readonly string[],
  reader: DiskReader = systemReader,
): Promise<DiskIdentity[]> {
  const found = paths.map((path) =>
    reader.identify(path).catch((error: unknown) => {
      if (isMicrocephError(error, "NOT_FOUND") || isMicrocephError(error, "USAGE")) return [];
      throw error;
    }),
  );
  return (await Promise.all(found)).flat();
}

/** Whether a request has passed the checks for foreign data, whose result holds only for the present contents. */
export function needsPins({ isRemote, daemon }: Pick<Call, "isRemote" | "daemon">): boolean {
  return isRemote && !daemon.membership.isClusterChosen;
}

/** Limits a job to destroying what the disks hold now. */
export function pinContents(
  disks: readonly DiskIdentity[],
  reader: DiskReader = systemReader,
): Promise<DiskIdentity[]> {
  const pin = async (disk: DiskIdentity): Promise<DiskIdentity> => {
    // Any error: a disk that cannot be read now may be used only if it is empty later.
    const contents = await reader.fingerprint(disk.path).catch(() => emptyContents);
    return { ...disk, contents, isPinned: true };
  };
  return Promise.all(disks.map(pin));
}

/**
 * Proves that a path still refers to the disk that was bound, and returns the present identity. Without `erases` the
 * device is not read, because the guard then permits writes only to empty space. Throws DISK_CHANGED, NOT_FOUND.
 */
export async function confirmDisk(
  bound: BoundDisks,
  { path, erases }: { readonly path: string; readonly erases: boolean },
  reader: DiskReader = systemReader,
): Promise<DiskIdentity> {
  const contents = erases ? { contents: await reader.fingerprint(path) } : {};
  const present = { ...(await reader.identify(path)), path, ...contents };
  const doubt = doubtAbout(present, bound);
  if (doubt !== null) throw diskChanged(path, doubt);
  const chosen = bound && chosenFor(present, bound);
  if (!chosen?.isPinned) return present;
  if (losesData(present) && present.contents !== chosen.contents)
    throw diskChanged(path, "its contents have changed since it was chosen");
  return { ...present, isPinned: true };
}

export const notRecorded =
  "it contains data, and the earlier version that began this job did not record which disk was meant";

/** Whether a disk that `confirmDisk` has returned is about to be erased, and is not empty. */
export function losesData({ contents }: DiskIdentity): boolean {
  return contents !== undefined && contents !== emptyContents;
}

function chosenFor(present: DiskIdentity, bound: readonly DiskIdentity[]): DiskIdentity | undefined {
  return (
    bound.find(({ path }) => path === present.path) ??
    bound.find(({ connection }) => connection === present.connection)
  );
}

/** Why `present` may be another disk than the one that was bound; null if it is the same. */
function doubtAbout(present: DiskIdentity, bound: BoundDisks): string | null {
  if (bound === undefined) {
    const isNamedBySerial = present.path.startsWith("/dev/disk/by-id/") && present.serial !== null;
    return losesData(present) && !isNamedBySerial ? notRecorded : null;
  }
  const chosen = chosenFor(present, bound);
  if (chosen?.connection === present.connection) return null;
  if (chosen !== undefined && (chosen.serial === null || present.serial === null))
    return "a restart or a reconnection may have given its name to another disk, and it has no unique serial number";
  if (chosen?.serial !== present.serial) return "it is not the disk that was chosen";
  // Many USB enclosures and hypervisors report the same serial number for every disk in a slot.
  return losesData(present) && chosen.contents !== present.contents
    ? "after a restart or a reconnection it contains data that this job has not seen before"
    : null;
}

export function diskChanged(path: string, reason: string): MicrocephError {
  return new MicrocephError("DISK_CHANGED", `${path} was not used, because ${reason}`, { data: { path } });
}
