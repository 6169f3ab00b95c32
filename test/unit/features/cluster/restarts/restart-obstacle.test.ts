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

it("counts on an OSD that Ceph has marked out only if that OSD is repaired first", async () => {
  const created = await snapshotOf({ hosts: { n1: [10], n2: [10], n3: [10] }, pools: [{ name: "data" }] });
  const placement = placementOf(() =>
    settled(created, [
      { kind: "stop-osds", osds: [1] },
      { kind: "out-osds", osds: [1] },
    ]),
  );
  const obstacle = (repaired: string[]) =>
    restartObstacle(placement, [{ type: "osd", id: "2" }], {}, "", repaired);
  expect(await obstacle([])).toContain("no replica to spare");
  expect(await obstacle(["osd.1"])).toBeNull();
});
