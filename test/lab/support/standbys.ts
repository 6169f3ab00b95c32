import { type LabCluster, minutes } from "./cluster.ts";

interface Report {
  readonly fsmap: { readonly "up:standby"?: number; readonly up?: number };
  readonly mgrmap: { readonly num_standbys: number };
}

/** Waits until Ceph knows three managers and three metadata servers. A new cluster is healthy before it has them. */
export function withAllStandbys(cluster: LabCluster, node: string): Promise<boolean> {
  return cluster.waitForCeph(
    node,
    "three managers and three metadata servers",
    async (query, note) => {
      const { fsmap, mgrmap } = await query<Report>("status");
      note({ fsmap, mgrmap });
      return (fsmap["up:standby"] ?? 0) + (fsmap.up ?? 0) === 3 && mgrmap.num_standbys === 2;
    },
    { ...minutes(1.5), everyMs: 1000 },
  );
}
