import { expect, it } from "vitest";
import { restartObstacle } from "../../../../../src/features/cluster/restarts/restart-obstacle.ts";
import { placementOf, settled, snapshotOf } from "../../../../support/placement.ts";

it("objects only to the restart of an OSD that a clean pool cannot spare", async () => {
  const disks = [10, "10 ssd"] as const;
  const created = await snapshotOf({
    hosts: { n1: disks, n2: disks, n3: disks },
    pools: [{ name: "data" }, { name: "strict", rule: "ssd", minSize: 3 }],
  });
  const placement = placementOf(() => settled(created, [{ kind: "stop-osds", osds: [3] }]));
  expect(await restartObstacle(placement, [{ type: "osd", id: "1" }], {})).toBeNull();
  expect(await restartObstacle(placement, [{ type: "osd", id: "2" }], {})).toMatch(
    /osd\.2 restarts: pool strict .*--force/,
  );
});
