import { CrushTree } from "../../../ceph/placement/crush-tree.ts";
import type { OsdForecast } from "../../../ceph/placement/forecast.ts";
import { overfullOsds } from "../../../ceph/placement/obstacles.ts";
import type { PlacementModel } from "../../../ceph/placement/placement-model.ts";
import type { PlacementSnapshot } from "../../../ceph/placement/snapshot.ts";
import { type Condition, defineCondition } from "../../../health/condition.ts";
import { osdName, say, withCommand, worded } from "../../../health/text.ts";
import type { SpaceView } from "./space.ts";
import { percent } from "./words.ts";

/** If the OSD `failed` is marked out, `receiver` passes the backfillfull ratio. */
export interface Overflow {
  readonly failed: number;
  readonly receiver: OsdForecast;
}

/** Each prediction runs `crushtool` once for each pool, so only the most likely candidates are tried. */
const mostCandidates = 4;

/** Tries the OSD with the most data on each host, first on the hosts where its data is hardest to absorb. */
export async function predictOverflow(
  model: Pick<PlacementModel, "predict">,
  snapshot: PlacementSnapshot,
  signal?: AbortSignal,
): Promise<Overflow | null> {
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
  for (const { osd } of candidates.slice(0, mostCandidates)) {
    const forecast = await model.predict(snapshot, [{ kind: "out-osds", osds: [osd.id] }], signal);
    const [receiver] = overfullOsds(forecast, backfillfull);
    if (receiver !== undefined) return { failed: osd.id, receiver };
  }
  return null;
}

const noSpaceToRecover = defineCondition<Overflow & { view: SpaceView }>({
  code: "NO_SPACE_TO_RECOVER",
  severity: "warning",
  problem: ({ failed, receiver, view }) =>
    say`if ${osdName(failed)} fails, {Ceph|the cluster} starts copying that {OSD|disk}'s data after ten minutes, and ${worded(say`${view.label(receiver)}`, osdName(receiver.id))} would become ${percent(receiver.fill)} full; recovery would stall, and writes could stop`,
  advice: ({ receiver, view }) =>
    say`add a disk to ${view.nameOf(receiver.host ?? "its host")} or delete data; after a disk has failed, replace it promptly${withCommand("replaceSomeDisk")}`,
});

export function overflowFindings(view: SpaceView, overflow: Overflow | null): Condition[] {
  return overflow === null ? [] : [noSpaceToRecover.raise({ ...overflow, view })];
}
