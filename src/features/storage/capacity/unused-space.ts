import type { CrushTree } from "#ceph/placement/crush-tree.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import type { SpaceView } from "./space.ts";
import { listed } from "./words.ts";

/** Disks of the same nominal size differ slightly, and Ceph rounds weights. A small difference is not worth moving data. */
const leastRatio = 1.1;
const leastBytes = 2 ** 30;

/** By how many bytes a disk exceeds its CRUSH weight, which is in TiB. An OSD with the weight zero is being drained. */
export function bytesAboveWeight(sizeBytes: number, weight: number): number {
  const weightBytes = weight * 2 ** 40;
  const excess = Math.floor(sizeBytes - weightBytes);
  return weight > 0 && sizeBytes >= weightBytes * leastRatio && excess >= leastBytes ? excess : 0;
}

/** The space of an OSD that its weight does not cover, as after a replacement with a larger disk. */
export function unusedBytesOf(
  tree: CrushTree,
  { id, up, sizeBytes }: { readonly id: number; readonly up: boolean; readonly sizeBytes: number },
): number {
  return up ? bytesAboveWeight(sizeBytes, tree.weightOf(id) / 0x10000) : 0;
}

const spaceUnused = defineCondition<{ osds: readonly number[]; labels: readonly string[]; bytes: number }>({
  code: "DISK_SPACE_UNUSED",
  severity: "info",
  problem: ({ labels, bytes }) =>
    say`the cluster does not count ${formatBytes(bytes)} of ${listed(labels)} when it distributes data`,
  advice: ({ osds }) => say`to see what the additional space would gain, ${run("growDisks", { osds })}`,
});

/** @param enlarged the OSDs that have a finding of their own */
export function unusedSpaceFindings(
  view: SpaceView,
  enlarged: readonly { readonly osd: number }[],
): Condition[] {
  const larger = view.forecast.osds.filter(
    (osd) => unusedBytesOf(view.tree, osd) > 0 && !enlarged.some((disk) => disk.osd === osd.id),
  );
  if (larger.length === 0) return [];
  return [
    spaceUnused.raise({
      osds: larger.map(({ id }) => id),
      labels: larger.map((osd) => view.label(osd)),
      bytes: larger.reduce((sum, osd) => sum + unusedBytesOf(view.tree, osd), 0),
    }),
  ];
}
