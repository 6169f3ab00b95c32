import { expect, it } from "vitest";
import { checkSeries, seriesRefusal } from "#features/cluster/permits/series.ts";
import { judgedCluster, type Scene } from "#test/support/judged-cluster.ts";

const call = { deadlineMs: 1_000, signal: new AbortController().signal };

async function refusal(daemon: string, scene: Scene, terms = {}): Promise<string | null> {
  const [type = "", id = ""] = daemon.split(".");
  const obstacle = await checkSeries(await judgedCluster(scene), [{ type, id }], call, terms);
  return obstacle && seriesRefusal(obstacle);
}

it("objects only to the restart of an OSD that a clean pool cannot spare", async () => {
  const disks = [10, "10 ssd"] as const;
  const scene: Scene = {
    hosts: { n1: disks, n2: disks, n3: disks },
    pools: [{ name: "data" }, { name: "strict", rule: "ssd", minSize: 3 }],
    changes: [{ kind: "stop-osds", osds: [3] }],
  };
  expect(await refusal("osd.1", scene)).toBeNull();
  expect(await refusal("osd.2", scene)).toMatch(/osd\.2 restarts: pool strict .*--force/);
  expect(await refusal("osd.2", scene, { acceptsDowntime: true })).toBeNull();
});

it("counts on an OSD that Ceph has marked out only if that OSD is repaired first", async () => {
  const changes = [
    { kind: "stop-osds", osds: [1] },
    { kind: "out-osds", osds: [1] },
  ] as const;
  expect(await refusal("osd.2", { changes })).toContain("no replica to spare");
  expect(await refusal("osd.2", { changes }, { repaired: ["osd.1"] })).toBeNull();
});

it.each(["osd.1", "mon.n1"])("refuses %s beside a maintenance, but not beside a fault", async (daemon) => {
  expect(await refusal(daemon, { maintained: "n3" })).toMatch(/maintenance exit n3$/);
  expect(await refusal(daemon, { offline: "n3" })).toBeNull();
});

it.each(["osd.3", "mon.n3", "mgr.n1"])("allows %s during the maintenance of n3", async (daemon) => {
  expect(await refusal(daemon, { maintained: "n3" })).toBeNull();
});
