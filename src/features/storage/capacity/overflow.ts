import { CrushTree } from "#ceph/placement/crush-tree.ts";
import type { Predict } from "#ceph/placement/gate.ts";
import { overfullOsds } from "#ceph/placement/obstacles.ts";
import type { Overfill } from "#ceph/placement/overfill.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { exposedToFailure } from "#health/ceph-checks.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { osdName, recommend, say, type Text, worded } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import type { Survival } from "./contract.ts";
import type { SpaceView } from "./space.ts";
import { percent } from "./words.ts";

/** Each prediction runs `crushtool` once for each pool, so only the most likely candidates are tried. */
const mostCandidates = 4;

/**
 * A disk failure whose rebuild would not fit, preferably one that the leader could not hold back. Tries the OSD with the
 * most data on each host, first on the hosts where its data is hardest to absorb.
 */
export async function predictOverflow(
  predict: Predict,
  snapshot: PlacementSnapshot,
  canHold: boolean,
): Promise<Overfill | null> {
  const { backfillfull } = snapshot.ratios;
  const tree = new CrushTree(snapshot.crush);
  const osds = snapshot.osds.filter(({ up, reweight, sizeBytes }) => up && reweight > 0 && sizeBytes > 0);
  const leastFree = Math.min(...osds.map(({ sizeBytes, usedBytes }) => sizeBytes * backfillfull - usedBytes));
  const candidates = [...Map.groupBy(osds, ({ id }) => tree.above(id, "host")).values()]
    .map((ofHost) => {
      const largest = ofHost.reduce((a, b) => (b.dataBytes > a.dataBytes ? b : a));
      const data = ofHost.reduce((sum, osd) => sum + osd.dataBytes, 0);
      const left = ofHost.reduce((sum, osd) => sum + osd.sizeBytes, -largest.sizeBytes);
      return { osd: largest, load: left === 0 ? 0 : data / left };
    })
    .filter(({ osd }) => osd.dataBytes > leastFree)
    .sort((a, b) => b.load - a.load || b.osd.dataBytes - a.osd.dataBytes);
  let held: Overfill | null = null;
  for (const { osd } of candidates.slice(0, mostCandidates)) {
    const [receiver] = overfullOsds(await predict([{ kind: "out-osds", osds: [osd.id] }]), backfillfull);
    if (receiver === undefined) continue;
    // The layout decides, so that the answer does not change while groups peer.
    const canWait = snapshot.pools.every(
      ({ size, minSize, dataShards, groups }) =>
        size > Math.max(minSize, dataShards + 1) || !groups.some(({ up }) => up.includes(osd.id)),
    );
    if (!canHold || !canWait) return { osd: osd.id, receiver, canWait: false };
    held ??= { osd: osd.id, receiver, canWait };
  }
  return held;
}

/** The new OSDs that are kept empty. `overfill` is null if their share fits now. */
export interface KeptEmpty {
  readonly osds: readonly number[];
  readonly overfill: Overfill | null;
}

type Finding = Overfill & { readonly view: SpaceView };

function wouldFill({ receiver, view }: Finding): Text {
  return say`${worded(say`${view.label(receiver)}`, osdName(receiver.id))} would become ${percent(receiver.fill)} full`;
}

function addDiskTo({ receiver: { host }, view }: Finding, disk = "a disk"): Text {
  const node = host === null ? "NODE" : view.nameOf(host);
  return say`add ${disk} to ${node}${recommend("addDisk", { node })}`;
}

const noSpaceToRecover = defineCondition<Finding>({
  code: "NO_SPACE_TO_RECOVER",
  severity: ({ canWait }) => (canWait ? "info" : "warning"),
  problem: (finding) =>
    finding.canWait
      ? say`if ${osdName(finding.osd)} fails, its data has one copy fewer until you replace the disk, because ${wouldFill(finding)} with that data`
      : say`if ${osdName(finding.osd)} fails, {Ceph|the cluster} starts copying that {OSD|disk}'s data after ten minutes, and ${wouldFill(finding)}; recovery would stall, and writes could stop`,
  advice: (finding) =>
    say`replace a failed disk promptly. To make room, delete data or ${addDiskTo(finding)}`,
});

const keptEmpty = defineCondition<Finding | null>({
  code: "DISK_KEPT_EMPTY",
  severity: "warning",
  causes: ["PG_DEGRADED", "TOO_FEW_OSDS", ...exposedToFailure],
  affectsData: true,
  problem: (finding) =>
    finding === null
      ? say`the data now fits on the new disks, so the cluster is about to use them`
      : say`${osdName(finding.osd)} stores no data yet, because it is too small for its share: ${wouldFill(finding)}, and writes would stop`,
  advice: (finding) => {
    if (finding === null) return say`No action is needed`;
    const { usedBytes, sizeBytes } = finding.receiver;
    const missing = formatBytes(Math.ceil(usedBytes / finding.view.forecast.ratios.nearfull - sizeBytes));
    return say`the cluster uses the disk as soon as the data fits. Delete data, or ${addDiskTo(finding, `a disk of at least ${missing}`)}`;
  },
});

export function overflowFindings(view: SpaceView, overflow: Overfill | null): Condition[] {
  return overflow === null ? [] : [noSpaceToRecover.raise({ ...overflow, view })];
}

export function keptEmptyFindings(view: SpaceView, kept: KeptEmpty | undefined): Condition[] {
  return kept?.osds.length ? [keptEmpty.raise(kept.overfill && { ...kept.overfill, view })] : [];
}

/** Limits the promise that a disk can fail, if the rebuild of its data would stop writes. */
export function exceptOverflow(survival: Survival, overflow: Overfill | null): Survival {
  if (!survival.disks || overflow === null || overflow.canWait) return survival;
  return {
    ...survival,
    overflowingOsd: overflow.osd,
    text: `${survival.text}; but writes can stop later if only osd.${overflow.osd} fails`,
  };
}
