import { beforeEach, describe, expect, it, vi } from "vitest";
import { makePools, planPool } from "#features/storage/pools/new-pools.ts";
import { resizePool } from "#features/storage/pools/pool-target.ts";
import { checkReplicas, previewReplicas, setReplicasJob } from "#features/storage/pools/replicas.ts";
import * as waits from "#process/wait-until.ts";
import { settled, type TestCluster } from "#test/support/placement.ts";
import { PoolCluster, signal } from "./pool-cluster.ts";

const byHost = "microceph_auto_host";
const threeHosts = { n1: [10], n2: [10], n3: [10] };

async function setReplicas(cluster: PoolCluster, size: number): Promise<readonly string[]> {
  const preview = await previewReplicas(cluster.member, { pools: ["data"], size, confirmed: false }, signal);
  checkReplicas(preview, false);
  return preview.plan.warnings;
}

describe("pool set-rf", () => {
  it.each<[string, TestCluster, number, RegExp]>([
    [
      "the third replica would overfill a small host, although the cluster has space",
      { hosts: { n1: [100], n2: [100], n3: [10] }, pools: [{ name: "data", size: 2, storedGib: 20 }] },
      3,
      /osd\.3 on n3 would be 200 % full/,
    ],
    [
      "only two hosts have the device class of the pool's rule",
      {
        hosts: { n1: [10, "10 ssd"], n2: [10, "10 ssd"], n3: [10] },
        pools: [{ name: "data", size: 2, rule: "ssd" }],
      },
      3,
      /pool data keeps 3 replicas .* ssd OSDs/,
    ],
    [
      "the pool already lacks replicas",
      { hosts: { n1: [10] }, pools: [{ name: "data", size: 3 }] },
      4,
      /pool data keeps 4 replicas/,
    ],
  ])("is refused if %s", async (_why, facts, size, message) => {
    await expect(setReplicas(await PoolCluster.of(facts), size)).rejects.toMatchObject({
      code: "OSD_NEEDED",
      message: expect.stringMatching(message),
    });
  });

  it("keeps the released fields: the refused pool, and the failure domains that have running OSDs", async () => {
    const cluster = await PoolCluster.of({ hosts: threeHosts, pools: [{ name: "data" }] });
    await expect(setReplicas(cluster, 4)).rejects.toMatchObject({ data: { pool: "data" } });
    cluster.snapshot = await settled(cluster.snapshot, [{ kind: "stop-osds", osds: [3] }]);
    const { plan } = await previewReplicas(
      cluster.member,
      { pools: ["data"], size: 3, confirmed: false },
      signal,
    );
    expect(plan.pools).toMatchObject([{ failure_domain: "host", places: 2 }]);
  });

  it.each([
    [true, "2"],
    [false, "3"],
  ])("with set_default %s leaves the default at %s after MicroCloud's request", async (set_default, size) => {
    const cluster = await PoolCluster.of({ hosts: threeHosts, pools: [{ name: "data" }] });
    await cluster.runJob(setReplicasJob, { pools: ["data"], size: 2, follow_default: true, set_default });
    expect(cluster.layouts().default).toBe(`microceph_auto_osd ${size}`);
  });

  it("accepts a replica that fits, and says so if the space is unknown", async () => {
    const cluster = await PoolCluster.of({
      hosts: threeHosts,
      pools: [{ name: "data", size: 2, storedGib: 8 }],
    });
    expect(await setReplicas(cluster, 3)).toEqual([]);
    cluster.hasManager = false;
    expect(await setReplicas(cluster, 3)).toEqual([expect.stringContaining("free space was not checked")]);
  });
});

describe("a request that may only raise", () => {
  const request = (size: number) => ({ pools: ["*"], size, confirmed: false, only_raise: true });
  const pools = [
    { name: "old", size: 1 },
    { name: "data", size: 3 },
  ];

  it("lowers neither a pool nor the default, even if another job has raised the pool meanwhile", async () => {
    const cluster = await PoolCluster.of({ hosts: threeHosts, pools });
    await cluster.runJob(setReplicasJob, request(2));
    await resizePool(cluster.ceph, "data", 2, { signal }, true);
    expect(Object.values(cluster.layouts()).map((layout) => layout.split(" ")[1])).toEqual([
      "2/1",
      "3/2",
      "3",
    ]);
  });
});

describe("a pool that goes from one copy to three", () => {
  const request = { pools: ["data"], size: 3, confirmed: false };
  let cluster: PoolCluster;
  const layout = (): string | undefined => cluster.layouts().data?.split(" ")[1];
  const reportGroups = (state: string, complete: number[]): void => {
    const pools = cluster.snapshot.pools.map((pool) => ({
      ...pool,
      groups: pool.groups.map((group) => ({ ...group, state, complete })),
    }));
    cluster.snapshot = { ...cluster.snapshot, pools };
  };
  /** Runs the job, and calls one of `events` during each of its waits. */
  const raise = async (...events: (() => unknown)[]): Promise<void> => {
    vi.spyOn(waits, "pollUntil").mockImplementation(async (check) => {
      for (const event of events.splice(0)) {
        expect([await check(), layout()]).toEqual([undefined, "2/1"]);
        await event();
      }
      return check();
    });
    await cluster.runJob(setReplicasJob, request);
    expect(events).toEqual([]);
  };
  beforeEach(async () => {
    cluster = await PoolCluster.of({ hosts: threeHosts, pools: [{ name: "data", size: 1 }] });
    return () => vi.restoreAllMocks();
  });

  it("needs two copies for a write only when the second copy exists", async () => {
    await raise(
      () => reportGroups("peering", [1, 2]),
      () => reportGroups("active+undersized+degraded+remapped+backfilling", [1]),
      () => reportGroups("active+clean", [1, 2]),
    );
    expect(layout()).toBe("3/2");
  });

  it("completes after a crash between the size and the minimum size", async () => {
    cluster.killAt = 1;
    await expect(raise()).rejects.toThrow("killed");
    await raise(() => reportGroups("active+clean", [1, 2]));
    expect(layout()).toBe("3/2");
  });

  it("changes no newer pool when it resumes", async () => {
    const [all, stored] = [{ ...request, pools: ["*"] }, { memory: null }];
    const poll = vi.spyOn(waits, "pollUntil").mockImplementation(async (check) => check());
    await cluster.runJob(setReplicasJob, all, stored);
    const pools = cluster.snapshot.pools.flatMap((data) => [
      data,
      { ...data, id: data.id + 1, name: "newer", size: 4, minSize: 2 },
    ]);
    cluster.snapshot = { ...cluster.snapshot, pools };
    reportGroups("active+clean", [1, 2]);
    await cluster.runJob(setReplicasJob, all, stored);
    expect(poll).toHaveBeenCalledTimes(2);
    expect(cluster.snapshot.pools.map(({ size }) => size)).toEqual([3, 4]);
  });

  it("adds no last copy if its host has lost its disk meanwhile", async () => {
    const loseHost = async (): Promise<void> => {
      cluster.snapshot = await settled(cluster.snapshot, [{ kind: "out-osds", osds: [3] }]);
      reportGroups("active+clean", [1, 2]);
    };
    await expect(raise(loseHost)).rejects.toMatchObject({ code: "OSD_NEEDED" });
    expect(layout()).toBe("2/1");
  });

  it("gives way to a later command that lowers the pool", async () => {
    const lower = () => resizePool(cluster.ceph, "data", 1, { signal });
    await expect(raise(lower)).rejects.toMatchObject({ code: "CANCELLED" });
    expect(layout()).toBe("1/1");
  });

  it("is refused while the second copy could wait for an OSD that is down", async () => {
    cluster.snapshot = await settled(cluster.snapshot, [{ kind: "stop-osds", osds: [3] }]);
    await expect(setReplicas(cluster, 3)).rejects.toMatchObject({ code: "NOT_READY" });
  });

  it("does not make MicroCloud wait", async () => {
    await cluster.runJob(setReplicasJob, { ...request, follow_default: true });
    expect(layout()).toBe("3/2");
  });
});

describe("pool create", () => {
  const create = (cluster: PoolCluster, size?: number): Promise<readonly string[]> =>
    makePools(cluster.member, ["new"], { size, application: "rbd" }, { signal });

  it.each<[string, TestCluster["hosts"], string, number | undefined, RegExp]>([
    [
      "four replicas on three hosts",
      threeHosts,
      byHost,
      4,
      /keeps 4 replicas.*`--size` is the number of copies/,
    ],
    ["a pool that would accept no writes", { n1: [10, 10] }, byHost, undefined, /fewer than 2 replicas/],
    [
      "a default rule whose device class one host has",
      { ...threeHosts, n4: ["10 ssd"] },
      "ssd",
      undefined,
      /fewer than 2/,
    ],
    ["a cluster without OSDs", {}, byHost, undefined, /no running OSD/],
  ])("refuses %s before it changes anything", async (_what, hosts, rule, size, message) => {
    const cluster = await PoolCluster.of({ hosts, pools: [] }, rule);
    await expect(create(cluster, size)).rejects.toMatchObject({
      code: "OSD_NEEDED",
      message: expect.stringMatching(message),
    });
    expect(cluster.changes).toBe(0);
  });

  it("accepts three replicas while a host is offline and no manager is active", async () => {
    const cluster = await PoolCluster.of({ hosts: threeHosts, pools: [] }, byHost);
    const offline = [
      { kind: "stop-osds", osds: [3] },
      { kind: "out-osds", osds: [3] },
    ] as const;
    cluster.snapshot = await settled(cluster.snapshot, offline);
    cluster.hasManager = false;
    expect(await create(cluster, 3)).toEqual(["new"]);
  });

  it("previews the layout that the leader is about to choose, and changes nothing", async () => {
    const cluster = await PoolCluster.of({ hosts: { n1: [10, 10], n2: [10, 10] }, pools: [] });
    const plan = await planPool(
      cluster.member,
      { name: "new", application: "rbd", confirmed: false },
      signal,
    );
    expect(plan).toMatchObject({ size: 4, min_size: 2, crush_rule: "microceph_two_hosts", refused: null });
    // Each disk gets every byte, up to the full ratio of 95 %.
    expect(plan.outlook?.pools).toMatchObject([{ tolerates: { hosts: 1 }, writable_bytes: 9.5 * 2 ** 30 }]);
    expect(cluster.changes).toBe(0);
  });
});
