import { rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { type Handle, isHandle, isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { restoredDirectory } from "#state/etcd/snapshot.ts";
import type { LocalStore } from "#state/store/local-store.ts";

/** What a voter stores locally so that it can restart its etcd. */
export const recordSchema = z.object({
  mode: z.enum(["new", "existing"]),
  members: z.array(z.object({ handle: z.custom<Handle>(isHandle), peer: z.custom<PeerId>(isPeerId) })),
  /**
   * The lowest generation of this voter's decisions. It is set by a recovery, and when the member becomes a
   * voter.
   */
  generation: z.int().min(1).optional(),
  /** The decision that made this member a voter. Absent on a founder, and in records that earlier versions wrote. */
  by: z.string().max(200).optional(),
  /** Set until etcd has been turned into a single-member cluster, without the lost voters. */
  alone: z.literal(true).optional(),
  /** Set until the etcd data that was restored from a backup has been moved into place. */
  restored: z.literal(true).optional(),
});
export type VoterRecord = z.infer<typeof recordSchema>;

export const recordKey = "voter-seat";

/**
 * Prepares a node that was restored from a backup to become the cluster's only voter, as soon as the node is a member.
 * The restore has put the backup's etcd data into a separate directory, and etcd will start from that data.
 */
export function voteRestored(
  store: LocalStore,
  voter: { readonly handle: Handle; readonly peer: PeerId; readonly generation: number },
): void {
  const { handle, peer, generation } = voter;
  const record: VoterRecord = { mode: "existing", members: [{ handle, peer }], generation, restored: true };
  store.put(recordKey, record as unknown as Json);
}

/**
 * Deletes the etcd data of a restore that was interrupted before `voteRestored`, because that data contains the
 * cluster's keys. Call it only while no restore can run.
 */
export async function discardInterruptedRestore(store: LocalStore, stateDir: string): Promise<void> {
  if (recordSchema.optional().parse(store.get(recordKey))?.restored) return;
  await rm(restoredDirectory(join(stateDir, "etcd")), { recursive: true, force: true });
}
