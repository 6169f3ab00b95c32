// Two hosts with disks and a witness: new pools, conversion, the loss of either host, and growth. Real Ceph.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { ConversionPlan, PoolRow } from "#features/storage/pools/contract.ts";
import { labConfig } from "#scripts/lab/node-daemon.ts";
import { CheckedData, completedWrites } from "#test/lab/support/checked-data.ts";
import { defaultRuleOf, LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const patiently = { timeout: 90_000, interval: 500 };
const byOsd = "microceph_auto_osd 3/2";
const byHost = "microceph_auto_host 3/2";
const twoOnEach = "microceph_two_hosts 4/2";

let lab: Lab;
let cluster: LabCluster;

async function start(purpose: string): Promise<void> {
  lab = await Lab.up(purpose, { nodes: 3 });
  cluster = new LabCluster(lab);
  await cluster.formed(trio);
  await cluster.seated("n1", 3);
}

async function addDisks(node: string, count: number): Promise<void> {
  await cluster.run(node, "waitready", "--timeout", "180");
  await cluster.run(node, "disk", "add", `loop,1G,${count}`);
}

/** The rule, size and minimum size of each pool. */
async function layouts(): Promise<Record<string, string>> {
  const pools = (await lab.get("n3", "/1.0/pools")) as PoolRow[];
  return Object.fromEntries(pools.map((row) => [row.pool, `${row.crush_rule} ${row.size}/${row.min_size}`]));
}

async function conditions(): Promise<string[]> {
  return (await lab.cephStatus("n3")).conditions.map(({ code }) => code);
}

labSuite("two storage hosts and a witness", () => {
  let directory: string;
  let data: CheckedData;

  beforeAll(async () => {
    // The lab accepts one failure report and marks OSDs out within seconds. Ceph's defaults do neither.
    directory = await mkdtemp(join(tmpdir(), "microceph-two-hosts-"));
    const config = await readFile(labConfig, "utf8");
    process.env.MICROCEPH_LAB_CEPH_CONFIG = join(directory, "ceph.conf");
    await writeFile(join(directory, "ceph.conf"), config.replace(/^mon osd (min down|down out).*\n/gm, ""));
    await start("two-hosts");
    data = new CheckedData(lab, "n3");
    await Promise.all([addDisks("n1", 2), addDisks("n2", 1)]);
    await cluster.run("n3", "pool", "create", "old", "--size", "3");
    await data.write("old", 30 * 2 ** 20);
    await cluster.healthy("n3");
  });
  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await rm(directory, { recursive: true, force: true });
  });

  it("says what is not survived while a host has one disk, and refuses to convert", async () => {
    await expect.poll(conditions, patiently).toContain("HOST_HAS_ONE_DISK");
    const { exitCode, stderr } = await cluster.cli("n3", "pool", "convert");
    expect([exitCode, stderr]).toEqual([4, expect.stringMatching(/n2 has only one disk.*OSD_NEEDED/s)]);
  });

  it("keeps two replicas on each host in new pools, and leaves existing pools alone", async () => {
    await addDisks("n2", 1);
    await cluster.run("n1", "pool", "create", "new");
    await cluster.ceph("n1", "osd", "pool", "create", "by-hand", "4", "--autoscale_mode=off");
    await cluster.ceph("n1", "osd", "pool", "application", "enable", "by-hand", "test");
    await cluster.run("n1", "pool", "create", "pair", "--size", "2");
    expect(await layouts()).toEqual({
      ".mgr": byOsd,
      old: byOsd,
      new: twoOnEach,
      "by-hand": twoOnEach,
      pair: "microceph_auto_host 2/1",
    });
    await expect.poll(conditions, patiently).toContain("POOLS_NEED_BOTH_HOSTS");
  });

  it("refuses a conversion that would not fit, and converts with one command otherwise", async () => {
    await cluster.healthy("n3");
    await cluster.ceph("n1", "osd", "set-nearfull-ratio", "0.02");
    const refused = await cluster.cli("n3", "pool", "convert");
    expect([refused.exitCode, refused.stderr]).toEqual([4, expect.stringMatching(/osd\.\d.*OSD_NEEDED/s)]);
    await cluster.ceph("n1", "osd", "set-nearfull-ratio", "0.85");

    const preview = await cluster.run("n3", "pool", "convert", "--dry-run", "--format", "json");
    expect((JSON.parse(preview) as ConversionPlan).pools.map(({ pool }) => pool)).toEqual([".mgr", "old"]);
    expect((await layouts()).old).toBe(byOsd);

    // An exception of the kind that the balancer makes.
    const { pgid, up } = await cluster.cephJson<{ pgid: string; up: number[] }>(
      "n1",
      "osd",
      "map",
      "old",
      "any",
    );
    const unused = [1, 2, 3, 4].find((osd) => !up.includes(osd));
    await cluster.ceph("n1", "osd", "pg-upmap-items", pgid, String(up[0]), String(unused));

    expect(await cluster.run("n3", "pool", "convert")).toContain("two copies on each host: .mgr, old.");
    expect(await cluster.cephJson("n1", "osd", "dump")).toMatchObject({ pg_upmap_items: [] });
    expect(await layouts()).toMatchObject({ ".mgr": twoOnEach, old: twoOnEach });
    await expect.poll(conditions, patiently).not.toContain("POOLS_NEED_BOTH_HOSTS");
    await data.verify();
    await cluster.healthy("n3");
  });

  it.each(["n1", "n2"])("completes 64 of 64 writes while %s is off", async (host) => {
    // Without the witness's daemon there is no leader, so Ceph has to notice the second failure by itself.
    if (host === "n2") await lab.kill("n3", "daemon");
    await lab.cut(host);
    await lab.kill(host, "all");
    for (const pool of ["old", "new"]) {
      expect(await completedWrites(lab, "n3", pool, { count: 64, timeoutMs: 90_000 }), pool).toBe(64);
    }
    await data.verify();
    await lab.heal();
    await Promise.all([host, ...(host === "n2" ? ["n3"] : [])].map((node) => lab.start(node)));
    await cluster.formed(trio);
    await cluster.healthy("n3");
  });

  it("returns to three replicas when the third host gets a disk, but only with confirmation", async () => {
    await addDisks("n3", 1);
    await cluster.run("n1", "pool", "create", "later", "--pg-num", "4");
    await expect.poll(async () => (await layouts()).later, patiently).toBe(byHost);
    await expect.poll(conditions, patiently).toContain("POOLS_KEEP_FOUR_COPIES");
    await cluster.healthy("n3");
    const { exitCode, stderr } = await cluster.cli("n1", "pool", "convert");
    expect([exitCode, stderr]).toEqual([4, expect.stringContaining("[CONVERSION_UNCONFIRMED]")]);
    expect((await layouts()).old).toBe(twoOnEach);

    await cluster.run("n1", "pool", "convert", "--yes");
    expect(await layouts()).toMatchObject({ ".mgr": byHost, old: byHost, new: byHost, "by-hand": byHost });
    await data.verify();
    await cluster.healthy("n3");
  });

  it("has the two-host layout again when the third host has taken the place of the second", async () => {
    await addDisks("n3", 1);
    const disks = (await lab.get("n1", "/1.0/disks")) as { osd: number; location: string }[];
    for (const { osd } of disks.filter(({ location }) => location === "n2")) {
      await cluster.run("n1", "disk", "remove", `${osd}`, "--prohibit-crush-scaledown");
    }
    await cluster.run("n1", "pool", "create", "exchanged", "--pg-num", "4");
    expect((await layouts()).exchanged).toBe(twoOnEach);
    expect(await cluster.ceph("n1", "config", "dump")).toMatch(/subtree_level/);
    await data.verify();
  });
});

labSuite("one host with data that gets a second storage host and a witness", () => {
  afterAll(() => lab?.down());

  it("ends with two replicas on each host, without a command", async () => {
    lab = await Lab.up("to-two", { nodes: 1 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await addDisks("n1", 2);
    await expect
      .poll(() => cluster.ceph("n1", "config", "dump"), patiently)
      .toMatch(/osd_pool_default_size +2/);
    await cluster.run("n1", "pool", "create", "early", "--pg-num", "8");
    const data = new CheckedData(lab, "n1");
    await data.write("early", 10 * 2 ** 20);
    await Promise.all([lab.add("n2"), lab.add("n3")]);
    await cluster.formed(trio);
    await addDisks("n2", 2);
    await expect
      .poll(layouts, { ...patiently, timeout: 300_000 })
      .toEqual({ ".mgr": twoOnEach, early: twoOnEach });
    await data.verify();
  });
});

labSuite("three hosts that get their disks one after another", () => {
  afterAll(async () => {
    await lab?.down();
  });

  it("end with three replicas on three hosts, without a question", async () => {
    await start("in-turn");
    await addDisks("n1", 2);
    await addDisks("n2", 2);
    await cluster.run("n1", "pool", "create", "early");
    await cluster.put("n1", "early", "note", "kept");
    await expect.poll(layouts, patiently).toEqual({ ".mgr": twoOnEach, early: twoOnEach });

    await addDisks("n3", 2);
    await expect.poll(layouts, patiently).toEqual({ ".mgr": byHost, early: byHost });
    await cluster.waitForCeph(
      "n1",
      "new pools to get the rule microceph_auto_host",
      async (query, note) => {
        const { name } = await defaultRuleOf(query);
        note(name);
        return name === "microceph_auto_host";
      },
      { deadlineMs: patiently.timeout, everyMs: patiently.interval },
    );
    expect(await cluster.ceph("n1", "config", "dump")).not.toMatch(/osd_pool_default_size|subtree_level/);
    await cluster.healthy("n1", minutes(2));
    expect(await cluster.object("n3", "early", "note")).toBe("kept");
    expect((await conditions()).filter((code) => /POOL|COPIES|HOST/.test(code))).toEqual([]);
  });
});
