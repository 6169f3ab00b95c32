import { evaluateNow } from "./evaluate.ts";
import { judgeChange, predictor } from "./gate.ts";
import { poolNamed } from "./obstacles.ts";
import type { PlacementModel } from "./placement-model.ts";
import type { PlacementSnapshot } from "./snapshot.ts";

/**
 * Whether a failing OSD can safely be stopped and marked out. Ceph must be able to restore all of the OSD's replicas on
 * other OSDs. Until Ceph has done so, the data must survive the failure of one more disk.
 */
export async function canHealWithout(
  model: Pick<PlacementModel, "predict">,
  snapshot: PlacementSnapshot,
  osd: number,
  signal?: AbortSignal,
): Promise<boolean> {
  const [now, meanwhile] = [evaluateNow(snapshot), evaluateNow(snapshot, [osd])];
  // A failing OSD may be down at this moment, and is then in no acting set. A pool therefore counts as stored on the
  // OSD if the OSD is in a current acting set of the pool, or if CRUSH maps a placement group of the pool to the OSD.
  const predict = predictor(model, snapshot, signal);
  const settled = await predict([]);
  const isOnOsd = (name: string): boolean =>
    [now, settled].some((forecast) => poolNamed(forecast, name)?.mapping.some((set) => set.includes(osd)));
  if (meanwhile.pools.some(({ name, keepsData }) => isOnOsd(name) && keepsData.osds < 1)) return false;
  const { obstacles } = await judgeChange(
    snapshot,
    { changes: [{ kind: "out-osds", osds: [osd] }] },
    predict,
  );
  return obstacles.length === 0;
}
