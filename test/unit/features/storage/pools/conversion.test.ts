import { expect, it } from "vitest";
import { applyChanges } from "#ceph/placement/changes.ts";
import { isLayoutChanging } from "#control/crush/pool-layout.ts";
import type { ConversionPlan } from "#features/storage/pools/contract.ts";
import { checkConversion, convertPoolsJob, previewConversion } from "#features/storage/pools/conversion.ts";
import { layoutExecutor } from "#features/storage/pools/layout-decisions.ts";
import { layoutContextOf } from "#features/storage/pools/pool-target.ts";
import { setReplicasJob } from "#features/storage/pools/replicas.ts";
import type { Entry } from "#state/journal/types.ts";
import { gib, settled, type TestCluster } from "#test/support/placement.ts";
import { PoolCluster, signal } from "./pool-cluster.ts";

const byOsd = "microceph_auto_osd";
const converted = { data: "microceph_two_hosts 4/2", default: "microceph_two_hosts 4" };

function twoHosts(
  hosts: TestCluster["hosts"] = { n1: [10, 10], n2: [10, 10] },
  storedGib = 4,
): Promise<PoolCluster> {
  return PoolCluster.of({ hosts, pools: [{ name: "data", rule: byOsd, storedGib }] });
}

async function checked(
  cluster: PoolCluster,
  confirmed = false,
  pools: string[] = [],
): Promise<ConversionPlan> {
  const preview = await previewConversion(cluster.member, { pools, confirmed }, signal);
  checkConversion(preview, confirmed);
  return preview.plan;
}

async function convert(cluster: PoolCluster, confirmed = false): Promise<void> {
  await cluster.runJob(convertPoolsJob, await checked(cluster, confirmed));
  cluster.snapshot = await settled(cluster.snapshot);
}

/** Runs the work once for each change that it makes, killing it after that change and then running it again. */
async function killedAtEachChange(
  prepare: () => Promise<{ cluster: PoolCluster; work: () => Promise<unknown> }>,
  expected: Record<string, string>,
): Promise<void> {
  for (let step = 1, wasKilled = true; wasKilled; step += 1) {
    const { cluster, work } = await prepare();
    cluster.killAt = cluster.changes + step;
    await work().catch(work);
    expect(cluster.layouts(), `killed after change ${step}`).toEqual(expected);
    wasKilled = cluster.changes >= cluster.killAt;
  }
}

it("survives either host afterwards, also if the disks differ greatly in size", async () => {
  const { outlook } = await checked(await twoHosts({ n1: [400, 10], n2: [10, 10, 10] }));
  expect(outlook.pools).toMatchObject([{ pool: "data", unmappable: 0, tolerates: { hosts: 1, osds: 2 } }]);
});

it("finds the smaller host of two very unequal hosts for every placement group", async () => {
  const pools = [{ name: "data", rule: byOsd, groups: 128 }];
  const { outlook } = await checked(
    await PoolCluster.of({ hosts: { n1: [8000, 8000, 8000, 8000], n2: [1000, 1000] }, pools }),
  );
  expect(outlook.pools).toMatchObject([{ unmappable: 0, tolerates: { hosts: 1 } }]);
});

it("is refused if Ceph's limit on placement groups leaves no room for more replicas", async () => {
  const pools = [{ name: "data", rule: "microceph_auto_host", size: 2, groups: 256 }];
  const cluster = await PoolCluster.of({ hosts: { n1: [10, 10], n2: [10, 10] }, pools });
  await expect(checked(cluster, false, ["data"])).rejects.toMatchObject({
    code: "OSD_NEEDED",
    message: expect.stringMatching(/needs 512 more placement group replicas, .* only 488 more/),
  });
});

it("leaves a pool its rule if Ceph refuses the new size", async () => {
  const pools = [{ name: "data", rule: "microceph_auto_host", size: 2 }];
  const cluster = await PoolCluster.of({ hosts: { n1: [10, 10], n2: [10, 10] }, pools });
  const plan = await checked(cluster, false, ["data"]);
  cluster.refusesSizes = true;
  await expect(cluster.runJob(convertPoolsJob, plan)).rejects.toMatchObject({ code: "CEPH_REFUSED" });
  expect(cluster.layouts().data).toBe("microceph_auto_host 2/1");
});

it("is refused if the fourth replica does not fit", async () => {
  await expect(checked(await twoHosts(undefined, 9))).rejects.toMatchObject({
    code: "OSD_NEEDED",
    message: expect.stringMatching(/osd\.\d on n\d would be 90 % full/),
  });
});

it("is refused for a pool with the operator's own rule, and leaves that pool out otherwise", async () => {
  const hosts = { n1: ["10 ssd", 10], n2: ["10 ssd", 10] } as const;
  const cluster = await PoolCluster.of({ hosts, pools: [{ name: "own", rule: "ssd", size: 2 }] });
  await expect(checked(cluster, false, ["own"])).rejects.toMatchObject({ code: "USAGE" });
  await expect(checked(cluster, false, ["absent"])).rejects.toMatchObject({ code: "NOT_FOUND" });
  expect((await checked(cluster)).pools).toEqual([]);
});

it("completes when the job runs again after a crash at any step", async () => {
  await killedAtEachChange(async () => {
    const cluster = await twoHosts();
    const plan = await checked(cluster);
    return { cluster, work: () => cluster.runJob(convertPoolsJob, plan) };
  }, converted);
});

it("completes the leader's decision after a crash at any step", async () => {
  const body = { layout: "two-hosts", defaults: true, pools: ["data"], unused: false };
  await killedAtEachChange(async () => {
    const cluster = await twoHosts();
    const execute = layoutExecutor(() => cluster.ceph, layoutContextOf(cluster.member));
    return { cluster, work: () => execute({ body, reason: "" } as unknown as Entry, signal) };
  }, converted);
});

it("returns to three replicas only with confirmation, and only if the third host can hold one", async () => {
  const cluster = await twoHosts();
  await convert(cluster);
  const addDisk = (sizeGib: number): void => {
    cluster.snapshot = applyChanges(cluster.snapshot, [
      { kind: "add-osd", host: "n3", sizeBytes: sizeGib * gib },
    ]);
  };
  addDisk(4);
  await expect(checked(cluster, true)).rejects.toMatchObject({ code: "OSD_NEEDED" });
  addDisk(10);
  await expect(checked(cluster)).rejects.toMatchObject({ code: "CONVERSION_UNCONFIRMED" });
  await convert(cluster, true);
  expect(cluster.layouts()).toEqual({ data: "microceph_auto_host 3/2", default: `${byOsd} 3` });
  expect(cluster.config.has("mon mon_osd_reporter_subtree_level")).toBe(false);
});

it("stays out of the layout after set-rf, and never puts two replicas of a smaller pool on one host", async () => {
  const cluster = await twoHosts();
  await convert(cluster);
  await cluster.runJob(setReplicasJob, { pools: ["data"], size: 2 });
  expect(cluster.layouts()).toEqual({ ...converted, data: "microceph_auto_host 2/1" });
  await cluster.runJob(setReplicasJob, { pools: ["*"], size: 2 });
  await cluster.runJob(setReplicasJob, { pools: [""], size: 3 });
  expect(cluster.layouts().default).toBe(`${byOsd} 3`);
  expect(await isLayoutChanging(cluster.ceph, layoutContextOf(cluster.member), {})).toBe(false);
});
