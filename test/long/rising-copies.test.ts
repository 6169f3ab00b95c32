// One machine with data grows to three, and its protection rises without a command. Real Ceph. The tests run in order.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import type { PoolRow } from "#features/storage/pools/contract.ts";
import { type BackgroundWriter, CheckedData } from "#test/lab/support/checked-data.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const patiently = { timeout: 150_000, interval: 1000 };

labSuite("one machine that grows to three", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let data: CheckedData;
  let writer: BackgroundWriter;

  const run = (line: string, node = "n1"): Promise<string> => cluster.run(node, ...line.split(" "));

  async function layouts(): Promise<Record<string, string>> {
    const pools = (await lab.get("n1", "/1.0/pools")) as PoolRow[];
    return Object.fromEntries(
      pools.map((row) => [
        row.pool,
        `${row.crush_rule.replace("microceph_auto_", "")} ${row.size}/${row.min_size}`,
      ]),
    );
  }

  const automatic = (layout: string): Record<string, string> => ({
    renamed: layout,
    "cephfs.files.data": layout,
    "cephfs.files.meta": layout,
    "default.rgw.buckets.data": layout,
  });

  beforeAll(async () => {
    lab = await Lab.up("rising", { nodes: 1 });
    cluster = new LabCluster(lab);
    await run("cluster bootstrap");
    await run("waitready --timeout 120");
    await run("disk add loop,1G,1");
    await run("pool create data --pg-num 8");
    await run("fs create files");
    await run("pool create chosen --size 1 --pg-num 4 --yes-i-really-mean-it");
    await cluster.ceph("n1", "osd", "pool", "create", "by-hand", "4", "--autoscale_mode=off");
    await cluster.ceph("n1", "osd", "pool", "application", "enable", "by-hand", "test");
    await cluster.ceph("n1", "osd", "pool", "rename", "data", "renamed");
    await run("s3 bucket create docs --owner app");
    await run("connect libvirt laptop");
    data = new CheckedData(lab, "n1");
    await data.write("renamed", 40 * 2 ** 20);
  });
  afterAll(() => lab?.down());

  it("gets a second copy with the second disk, although three members make three copies the default", async () => {
    await Promise.all([lab.add("n2"), lab.add("n3")]);
    await cluster.formed(["n1", "n2", "n3"]);
    await cluster.seated("n1", 3);
    writer = await data.startWriter(["renamed"]);
    await run("waitready --timeout 120", "n2");
    await cluster.ceph("n1", "osd", "set-nearfull-ratio", "0.03");
    await run("disk add loop,1G,1", "n2");
    await expect.poll(() => run("explain pool-copies"), patiently).toMatch(/no copy of .*renamed.* nearfull/);
    expect((await layouts()).renamed).toBe("osd 1/1");
    await expect.poll(() => run("explain pool-copies"), patiently).not.toContain("are complete");
    // The second copy stays incomplete.
    await cluster.ceph("n1", "osd", "set", "norecover");
    await cluster.ceph("n1", "osd", "set-nearfull-ratio", "0.85");
    await expect.poll(layouts, patiently).toMatchObject(automatic("osd 2/1"));
    expect(await cluster.ceph("n1", "config", "dump")).not.toContain("osd_pool_default_min_size");
  });

  it("widens first, and adds the third copy only when the second is complete", async ({ annotate }) => {
    const { stderr } = await cluster.cli("n3", "disk", "add", "loop,1G,1");
    expect.soft(stderr).toMatch(/This disk adds safety.*keeps 3 copies of some of your data instead of 2/);
    await run(/client laptop knows only .* `microceph (connect .*?)`/.exec(stderr)?.[1] ?? stderr);
    expect.soft(await run("connect list")).toMatch(/laptop.*3 of 3/);
    await expect
      .poll(() => run("explain pool-copies"), patiently)
      .toMatch(/renamed.* present copies are complete/);
    expect((await layouts()).renamed).toBe("host 2/1");
    await cluster.ceph("n1", "osd", "unset", "norecover");
    await expect.poll(layouts, patiently).toMatchObject(automatic("host 3/2"));
    const { errors, longestStallMs } = await writer.stop();
    expect(errors).toEqual([]);
    await annotate(`the longest write took ${longestStallMs} ms`);
    await data.verify();
  });

  it("leaves the other pools alone", async () => {
    expect(await layouts()).toMatchObject({ chosen: "host 1/1", "by-hand": "host 1/1" });
  });

  it("has given the bucket's gateway a standby", async () => {
    expect(((await lab.get("n1", "/1.0/services/rgw")) as PlacedReport).nodes).toMatchObject([
      { state: "placed" },
      { state: "placed" },
    ]);
  });

  it("survives any one host after the one command that the warning names", async () => {
    const command = async () =>
      /microceph (pool set-rf[\w -]*\w)/.exec((await cluster.cli("n1", "status")).stderr)?.[1];
    await expect.poll(command, patiently).toBe("pool set-rf --size 3 chosen by-hand");
    await run(`${await command()}`);
    await expect.poll(() => run("capacity"), patiently).toMatch(/^Survives +any one host$/m);
  });
});
