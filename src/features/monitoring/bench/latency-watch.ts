import { z } from "zod";
import type { CephCommands, CephStatus, OsdNode } from "#ceph/command/commands.ts";
import { policyDelayMs } from "#process/policy-delays.ts";
import {
  type LatencyOutlier,
  type LatencySample,
  latencyOutliers,
  windowSamples,
} from "./latency-outliers.ts";

const intervalMs = policyDelayMs("latencySample");
const callMs = 5_000;
/** A sample expires even if no newer one replaces it, as in a cluster that has become idle. */
const sampleLifeMs = 6 * 3_600_000;

const osdPerf = z.object({
  osdstats: z.object({
    osd_perf_infos: z.array(
      z.object({ id: z.int(), perf_stats: z.object({ commit_latency_ns: z.number() }) }),
    ),
  }),
});

export interface LatencyWatchDeps {
  /** Null while no sample should be taken. */
  readonly ceph: () => Pick<CephCommands, "status" | "run"> | null;
  /** The OSDs that are up, each with its UUID. A replacement disk reuses the number of its predecessor. */
  readonly osds: () => readonly (Pick<OsdNode, "id" | "deviceClass"> & { readonly uuid: string })[];
  readonly steadyNow: () => number;
}

/** Samples `ceph osd perf`, and keeps the OSDs that are persistently slower than their peers. */
export class LatencyWatch {
  readonly #deps: LatencyWatchDeps;
  #samples: { readonly at: number; readonly byUuid: ReadonlyMap<string, number> }[] = [];
  #sampledAt = -Infinity;
  #outliers: readonly LatencyOutlier[] = [];

  constructor(deps: LatencyWatchDeps) {
    this.#deps = deps;
  }

  get outliers(): readonly LatencyOutlier[] {
    return this.#outliers;
  }

  async sample(signal: AbortSignal): Promise<void> {
    const now = this.#deps.steadyNow();
    if (now - this.#sampledAt < intervalMs) return;
    this.#sampledAt = now;
    const osds = this.#deps.osds();
    const ceph = this.#deps.ceph();
    const call = { deadlineMs: callMs, signal };
    if (osds.length > 1 && ceph !== null && isCalm(await ceph.status(call))) {
      const { osd_perf_infos } = osdPerf.parse(await ceph.run(["osd", "perf"], call)).osdstats;
      const latencies = new Map(
        osd_perf_infos.map(({ id, perf_stats }) => [id, perf_stats.commit_latency_ns / 1e6]),
      );
      const busy = osds.flatMap(({ id, uuid }) =>
        latencies.get(id) ? [[uuid, latencies.get(id) ?? 0] as const] : [],
      );
      // A moment in which hardly any OSD writes says nothing about the disks.
      if (busy.length > 1) this.#samples.push({ at: now, byUuid: new Map(busy) });
    }
    this.#samples = this.#samples.filter(({ at }) => now - at < sampleLifeMs).slice(-windowSamples);
    const samples = this.#samples.map(
      ({ byUuid }): LatencySample =>
        new Map(osds.flatMap(({ id, uuid }) => (byUuid.has(uuid) ? [[id, byUuid.get(uuid) ?? 0]] : []))),
    );
    const classes = new Map(osds.map(({ id, deviceClass }) => [id, deviceClass]));
    this.#outliers = latencyOutliers(
      samples,
      classes,
      this.#outliers.map(({ osd }) => osd),
    );
  }
}

/** A recovery or a deep scrub makes some OSDs slower than the others for a good reason. */
function isCalm({ mgr, recovery, pgs }: CephStatus): boolean {
  return (
    mgr.available &&
    recovery === undefined &&
    !Object.keys(pgs.states).some((state) => state.includes("deep"))
  );
}
