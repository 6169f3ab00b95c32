// The capacity report and the autoscaler finding, compared with what real Ceph does on a cluster that is in use.

import { afterAll, beforeAll, expect, it } from "vitest";
import type { Examination } from "#features/monitoring/doctor/contract.ts";
import type { Capacity, CapacityPlan } from "#features/storage/capacity/contract.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { fillUp } from "#test/lab/support/filling.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { toleratedFailures } from "#test/lab/support/tolerated-failures.ts";
import { UsedCluster } from "#test/lab/support/used-cluster.ts";

labSuite("capacity on a used cluster", () => {
  let used: UsedCluster;
  const json = async <T>(...args: string[]): Promise<T> =>
    JSON.parse(await used.cluster.run("n2", ...args, "--format", "json")) as T;
  const finding = async (code: string): Promise<Examination["findings"][number] | undefined> =>
    (await json<Examination>("doctor")).findings.find((one) => one.code === code);
  const scaledPools = async (): Promise<string[]> => {
    const [status] = await used.commands({ prefix: "osd pool autoscale-status" });
    return ((status ?? []) as { pool_name: string }[]).map(({ pool_name }) => pool_name).sort();
  };
  /** With few large objects, the luck of their names would decide the result. */
  const writeSmallObjects = async (bytes: number): Promise<number> => {
    const size = 128 * 1024;
    const count = Math.floor(bytes / size);
    const limits = ["-b", String(size), "--max-objects", String(count), "--no-cleanup"];
    await used.cluster.rados("n1", ["-p", "data", "bench", "100", "write", ...limits]);
    return count * size;
  };
  const slowly = { ...minutes(2), everyMs: 2000 };

  beforeAll(async () => {
    used = await UsedCluster.up("capacity", { fill: 0.45 });
  });
  afterAll(() => used?.down());

  it("reports that a device-class rule has stopped the autoscaler, and the remedy starts it again", async () => {
    expect(await scaledPools()).toEqual([]);
    const stopped = await used.lab.waitFor("the finding", () => finding("AUTOSCALER_STOPPED"), slowly);
    const [, commands = ""] = stopped.remedy?.split("`") ?? [];
    expect(commands).toContain("ceph osd pool set coded crush_rule erasure_2_1_host_hdd");
    await used.lab.run("n1", ["sh", "-c", commands], minutes(2));
    await used.lab.waitFor(
      "the autoscaler to list all pools",
      async () => (await scaledPools()).length === 4,
      slowly,
    );
    await used.lab.waitFor(
      "the finding to end",
      async () => (await finding("AUTOSCALER_STOPPED")) === undefined,
      slowly,
    );
    await used.cluster.healthy("n1");
  });

  it("predicts within 10 % how much can be written", async () => {
    // The prediction is for the placement as it is, so the balancer must have finished. Turning it on wakes it.
    await used.lab.waitFor(
      "the balancer to finish",
      async (note) => {
        const [status] = await used.commands(
          { prefix: "balancer status" },
          { prefix: "balancer off" },
          { prefix: "balancer on" },
        );
        note(status);
        return (status as { no_optimization_needed: boolean }).no_optimization_needed;
      },
      slowly,
    );
    await used.cluster.healthy("n1");
    const report = await used.lab.waitFor(
      "a report on all pools",
      async (note) => {
        const found = await json<Capacity>("capacity");
        note(found);
        return toleratedFailures(found.survives) === "any one host" && found;
      },
      slowly,
    );
    const { writableBytes = null } = report.pools.find(({ pool }) => pool === "data") ?? {};
    const plan = await json<CapacityPlan>("capacity", "--add", "n2=4 TB");
    expect(plan.disks).toEqual([{ host: "n2", sizeBytes: 4e12, deviceClass: "hdd" }]);

    const written = await fillUp(used.cluster, "n1", writeSmallObjects);
    process.stdout.write(`predicted ${writableBytes} bytes, wrote ${written} bytes\n`);
    expect(Math.abs((writableBytes ?? 0) - written) / written).toBeLessThan(0.1);
    // Until the member has read the new usage, the finding only quotes Ceph's health check.
    await expect
      .poll(async () => (await finding("OSD_FULL"))?.text, { timeout: 120_000, interval: 2000 })
      .toMatch(/^osd\.\d on n\d is 9/);
    await used.lab.waitFor("Ceph to refuse writes", async () => (await used.write("data", 1)) === 0, slowly);
    await used.verify();
  });

  it("has space again after a pool is removed from the full cluster", async () => {
    await used.cluster.run("n1", "pool", "remove", "coded", "--yes-i-really-mean-it");
    await used.lab.waitFor("a write to succeed", async () => (await used.write("data", 1)) > 0, slowly);
  });
});
