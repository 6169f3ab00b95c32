// Time Machine deletes old backups only when its share is full. Without a quota, that is when all writes stop.
import { MicrocephError } from "#errors/microceph-error.ts";
import { memberWatchOf } from "#features/storage/capacity/capacity-watch.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { say, worded } from "#health/text.ts";
import type { Call } from "#node/call.ts";

const [mebibyte, gibibyte] = [1024 ** 2, 1024 ** 3];

/**
 * What the share already holds, plus half of the free space. Each further Time Machine share gets half as much, so that
 * all of them fit together. Throws NOT_READY.
 */
export async function defaultQuota(
  usedBytes: number,
  { cluster, daemon }: Pick<Call, "cluster" | "daemon">,
): Promise<number> {
  const { space } = (await memberWatchOf(daemon).renewed()).report;
  // Until the first reading of a new cluster, three copies are assumed.
  const free = space?.writableBytes ?? (cluster.cephView.health?.usage.availableBytes ?? 0) / 3;
  if (free < mebibyte) {
    throw new MicrocephError("NOT_READY", "the cluster reports no free space for Time Machine", {
      hint: say`add a disk, or wait until the new disks have started. To continue now, ${worded(say`add --quota SIZE`, say`enter a quota`)}`,
    });
  }
  const others = sharesOf(cluster.document.view().services).filter(({ timeMachine }) => timeMachine);
  const part = free / 2 ** (others.length + 1);
  const unit = part < 10 * gibibyte ? mebibyte : gibibyte;
  return Math.ceil(usedBytes / unit + Math.max(1, Math.floor(part / unit))) * unit;
}
