import { z } from "zod";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import {
  cephOf,
  describeImage,
  type ImageSource,
  type SnapshotNode,
} from "#features/storage/snapshots/sources.ts";

// RBD cannot take a snapshot in a full pool. No client can write to the image either, so a backup reads the image itself.

const poolDetails = z.array(
  z.object({ pool_name: z.string(), flags_names: z.string(), last_change: z.string() }),
);

/**
 * Null if the image can be written. Otherwise a value that changes if the image is replaced or its pool accepts writes,
 * however briefly: Ceph records the epoch of every change of a pool's flags.
 */
export async function frozenState(
  node: SnapshotNode,
  image: ImageSource,
  signal: AbortSignal,
): Promise<string | null> {
  const answer = await cephOf(node).run(["osd", "pool", "ls", "detail"], { signal });
  const full = parseAnswer("osd pool ls detail", poolDetails, answer).filter(({ flags_names: flags }) =>
    flags.split(",").includes("full"),
  );
  if (full.length === 0) return null;
  const { id, dataPool } = await describeImage(node, image, signal);
  const pool = full.find(({ pool_name: name }) => name === dataPool);
  return pool === undefined ? null : `${id}@${pool.last_change}`;
}

/** Throws BACKUP_INCOMPLETE unless the image has been in the `frozenState` since `before` was read. */
export async function confirmFrozen(
  node: SnapshotNode,
  image: ImageSource,
  before: string,
  signal: AbortSignal,
): Promise<void> {
  if ((await frozenState(node, image, signal)) === before) return;
  throw new MicrocephError(
    "BACKUP_INCOMPLETE",
    "the image was read without a snapshot, because its pool was full, and it might have changed meanwhile; run the backup again",
  );
}
