// Finds the recorded losses that concern a restore.
import { MicrocephError } from "#errors/microceph-error.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { isFile, isLossOf, type RecordedLoss } from "../lost-data.ts";
import { cephOf, type FileSource, type ImageSource, type SnapshotNode } from "../sources.ts";
import { identify } from "../storage-identity.ts";
import { snapshotStore } from "../store.ts";
import { targetText } from "../target.ts";

/** The names of the lost RADOS objects that a snapshot of files may contain. */
export async function lostObjectsIn(
  node: SnapshotNode,
  source: FileSource,
  snapshot: string,
  losses: readonly RecordedLoss[],
  signal: AbortSignal,
): Promise<string[]> {
  const ofFiles = losses.filter(isFile);
  if (ofFiles.length === 0) return [];
  // Every file system uses the same inode numbers, and so does a new one with the same name.
  const pools = (await fileSystemsOf(cephOf(node), { signal })).find(({ name }) => name === source.fs)?.data;
  const stored = (await snapshotStore(node, source).list(signal)).find(({ name }) => name === snapshot);
  // If the current version of a file has lost nothing, a later snapshot of the file is whole.
  const isSpared = ({ isLive, at }: RecordedLoss): boolean =>
    !isLive && stored !== undefined && Date.parse(stored.createdAt) > at;
  return ofFiles
    .filter((one) => !isSpared(one))
    .flatMap(({ objects }) => objects)
    .filter(({ group }) => pools?.includes(Number.parseInt(group, 10)) ?? true)
    .map(({ name }) => name);
}

/** The owner renames a damaged image in order to replace it, so only its ID counts. */
export async function hasLostData(
  node: SnapshotNode,
  { target }: ImageSource,
  losses: readonly RecordedLoss[],
  signal: AbortSignal,
): Promise<boolean> {
  const ofImages = losses.filter(({ source }) => source.startsWith("image:"));
  if (ofImages.length === 0) return false;
  const sourceId = (await identify(node, target, signal))?.image;
  return ofImages.some((one) => isLossOf(one, { source: targetText(target), ...(sourceId && { sourceId }) }));
}

/** Throws RESTORE_FAILED. A restore waits at an unreadable object, and would read on as soon as that is given up. */
export function refuseNewLosses(before: readonly RecordedLoss[], now: readonly RecordedLoss[]): void {
  const isKnown = ({ id, objects }: RecordedLoss): boolean =>
    before.some((one) => one.id === id && one.objects.length === objects.length);
  if (now.filter(isFile).every(isKnown)) return;
  throw new MicrocephError(
    "RESTORE_FAILED",
    "the restore has stopped, because parts of files were given up as lost while it was running",
    { hint: "Run the restore again. It then names the damaged files, and leaves them out." },
  );
}
