import type { Call } from "../../../node/call.ts";
import { shareId, sharesOf } from "../../storage/share-volumes/stored-shares.ts";
import { readSubvolume, subvolumeNames } from "../../storage/share-volumes/subvolumes.ts";
import { fileSystemNames } from "./checks.ts";
import type { RemovedShare } from "./contract.ts";

const callTimeoutMs = 8_000;

/** Only the ID of a removed share is known. It equals the share's name unless that name has special characters. */
export async function formerShares(call: Pick<Call, "cluster" | "ceph" | "signal">): Promise<RemovedShare[]> {
  const { cluster, ceph, signal } = call;
  const shares = sharesOf(cluster.document.view().services);
  const removed: RemovedShare[] = [];
  for (const fs of await fileSystemNames(call)) {
    for (const id of (await subvolumeNames(ceph, fs, signal)).sort()) {
      if (shares.some((share) => share.fs === fs && shareId(share.name) === id)) continue;
      const subvolume = await readSubvolume(ceph, { name: id, fs }, { deadlineMs: callTimeoutMs, signal });
      if (subvolume !== null) removed.push({ name: id, fs, used_bytes: subvolume.usedBytes });
    }
  }
  return removed;
}
