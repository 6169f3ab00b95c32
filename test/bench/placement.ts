// One "what if" of the placement model on a large map, with nothing cached.
import { tmpdir } from "node:os";
import { obstaclesOf } from "#ceph/placement/obstacles.ts";
import { PlacementModel } from "#ceph/placement/placement-model.ts";
import { runProgram } from "#process/run-program.ts";
import { snapshotOf, type TestCluster } from "#test/support/placement.ts";
import type { Bench } from "./bench.ts";

const disks = [4000, 4000, 8000, 8000, 8000, 8000, 12_000, 12_000, "2000 ssd", "2000 ssd"] as const;
const cluster: TestCluster = {
  hosts: Object.fromEntries(Array.from({ length: 10 }, (_, index) => [`n${index + 1}`, disks])),
  pools: [
    { name: "images", groups: 2048, storedGib: 40_000 },
    { name: "archive", groups: 1024, size: 6, dataShards: 4, storedGib: 40_000 },
    { name: "files", groups: 512, storedGib: 10_000 },
    { name: "fast", groups: 256, rule: "ssd", storedGib: 2000 },
    { name: "metadata", groups: 128, rule: "ssd", storedGib: 50 },
    { name: "index", groups: 128, rule: "ssd", storedGib: 50 },
  ],
};

export const bench: Bench = {
  name: "placement",
  about: "the prediction for the removal of a host: 100 OSDs, 4,096 placement groups in six pools",
  runs: 9,
  warmUps: 1,
  async open() {
    const snapshot = await snapshotOf(cluster);
    const firstHost = snapshot.osds.slice(0, disks.length).map(({ id }) => id);
    const ours = async (signal: AbortSignal): Promise<number> => {
      const start = performance.now();
      const model = new PlacementModel({ run: runProgram, directory: tmpdir() });
      const before = await model.predict(snapshot, [], signal);
      const after = await model.predict(snapshot, [{ kind: "remove-osds", osds: firstHost }], signal);
      if (obstaclesOf(before, after).length > 0 || after.movedBytes === 0) {
        throw new Error("the removal must be possible and must move data");
      }
      return (performance.now() - start) / 1000;
    };
    return {
      comparisons: [
        { title: "predictions before and after", unit: "s", reference: "", absoluteAim: 2, ours },
      ],
      dispose: async () => undefined,
    };
  },
};
