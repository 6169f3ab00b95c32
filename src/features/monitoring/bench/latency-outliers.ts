import { median } from "./figures.ts";

/** The commit latency in milliseconds of each OSD that has written since the manager's last report. */
export type LatencySample = ReadonlyMap<number, number>;

export const windowSamples = 10;
/** An OSD is named when it stood out in this many of the last samples, and until it stands out in fewer than `clearSamples`. */
const raiseSamples = 8;
const clearSamples = 3;
const outlierFactor = 5;
/** Latencies that a healthy disk of the class reaches under load. */
const normalMs = { hdd: 100, other: 20 } as const;

export interface LatencyOutlier {
  readonly osd: number;
  readonly latencyMs: number;
  /** The typical latency of the other OSDs of its device class at the same times. */
  readonly othersMs: number;
}

/** Each OSD is compared with the others of its device class, so that a hard disk beside SSDs is not a fault. */
export function latencyOutliers(
  samples: readonly LatencySample[],
  classes: ReadonlyMap<number, string | null>,
  before: readonly number[],
): LatencyOutlier[] {
  return [...classes].flatMap(([osd, deviceClass]) => {
    const floorMs = deviceClass === "hdd" ? normalMs.hdd : normalMs.other;
    const slow = samples.flatMap((sample) => {
      const own = sample.get(osd) ?? 0;
      if (own < floorMs) return [];
      const others = median(
        [...sample].flatMap(([id, ms]) => (id !== osd && classes.get(id) === deviceClass ? [ms] : [])),
      );
      return own >= others * outlierFactor ? [{ own, others }] : [];
    });
    if (slow.length < (before.includes(osd) ? clearSamples : raiseSamples)) return [];
    return [
      {
        osd,
        latencyMs: median(slow.map(({ own }) => own)),
        othersMs: median(slow.map(({ others }) => others)),
      },
    ];
  });
}
