import { tolerate } from "#ceph/command/arguments.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type Located, subvolumeSnapshots } from "#features/storage/share-volumes/subvolumes.ts";
import { holdsOn, isRunning, type KnowsHolds } from "./holds.ts";
import { originOf } from "./names.ts";
import { shareTarget } from "./share-targets.ts";

/** Throws SNAPSHOT_IN_USE if a restore or a backup is reading a snapshot of a share whose files are to be deleted. */
export async function refuseSnapshotsInUse(
  cluster: KnowsHolds,
  ceph: Pick<CephCommands, "run">,
  share: Located,
  signal: AbortSignal,
): Promise<void> {
  const names = (await subvolumeSnapshots(ceph, share, signal).catch(tolerate("ENOENT"))) ?? [];
  const restore = holdsOn(cluster, shareTarget(share)).find((hold) => isRunning(cluster, hold));
  const used = restore?.snapshots[0] ?? names.find((name) => originOf(name) === "backup");
  if (used === undefined) return;
  throw new MicrocephError(
    "SNAPSHOT_IN_USE",
    `a ${restore === undefined ? "backup" : "restore"} is reading the snapshot ${used} of the share ${share.name}`,
    {
      // No button: the page cannot force the removal of a snapshot.
      hint: "Wait until that operation has ended. If an interrupted backup has left the snapshot behind, remove the snapshot with `microceph snapshot remove SHARE SNAPSHOT --force`.",
    },
  );
}
