// A cluster starts on one host with hard disks, and grows by hosts with SSDs. It then gets an erasure code with two
// shards on each host.
import { afterAll, beforeAll, expect, it } from "vitest";
import { CheckedData } from "#test/lab/support/checked-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

interface Group {
  readonly state: string;
  readonly up: number[];
  readonly acting: number[];
}

/** CRUSH's value for a shard without an OSD. */
const noOsd = 2 ** 31 - 1;

labSuite("a growing cluster with two device classes", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let data: CheckedData;

  /** Returns the warnings. */
  async function addDisks(node: string, count: number, deviceClass: string): Promise<string> {
    await cluster.run(node, "waitready", "--timeout", "180");
    const result = await cluster.cli(node, "disk", "add", `loop,2G,${count}`, "--class", deviceClass);
    expect(result).toMatchObject({ exitCode: 0 });
    return result.stderr;
  }

  async function osdsOf(host: string): Promise<number[]> {
    return cluster.cephJson<number[]>("n1", "osd", "ls-tree", host);
  }

  function waitForGroups(pool: string, what: string, accept: (groups: Group[]) => boolean): Promise<unknown> {
    return lab.waitFor(
      `the placement groups of ${pool} ${what}`,
      async (note) => {
        const listing = await cluster.cephJson<{ pg_stats?: Group[] }>("n1", "pg", "ls-by-pool", pool);
        const groups = listing.pg_stats ?? [];
        note(groups.map(({ state, up, acting }) => `${state} up ${up} acting ${acting}`));
        return groups.length > 0 && accept(groups);
      },
      { ...minutes(2), everyMs: 2000 },
    );
  }

  /** Waits until every placement group is clean, and has this many copies or shards on each of the first three hosts. */
  async function waitForSpread(pool: string, perHost: number): Promise<void> {
    const hosts = await Promise.all(trio.map(osdsOf));
    const isSpread = ({ state, acting }: Group): boolean =>
      state === "active+clean" &&
      hosts.every((osds) => acting.filter((osd) => osds.includes(osd)).length === perHost);
    await waitForGroups(pool, "to be spread over three hosts", (groups) => groups.every(isSpread));
  }

  async function waitForStatus(isShown: boolean, code: string): Promise<void> {
    await lab.waitFor(
      `status ${isShown ? "with" : "without"} ${code}`,
      async (note) => {
        const { stdout } = await cluster.cli("n1", "status", "--format", "json");
        note(stdout);
        return stdout.includes("members") && stdout.includes(code) === isShown;
      },
      { ...minutes(1), everyMs: 1000 },
    );
  }

  beforeAll(async () => {
    lab = await Lab.up("classes-growth", { nodes: 1, expect: 3 });
    cluster = new LabCluster(lab);
    data = new CheckedData(lab, "n1");
    await cluster.run("n1", "cluster", "bootstrap");
    await addDisks("n1", 3, "hdd");
    await cluster.run("n1", "pool", "create", "old", "--pg-num", "8");
    await data.write("old", 8 * 2 ** 20);
  });
  afterAll(() => lab?.down());

  it("spreads the first host's pool over the hosts that join with another class", async () => {
    for (const node of ["n2", "n3"]) await lab.add(node);
    await cluster.formed(trio);
    expect(await addDisks("n2", 1, "ssd")).toContain("some of their data moves to the new ssd disks");
    await addDisks("n3", 1, "ssd");
    await waitForSpread("old", 1);
    await waitForStatus(false, "COPIES_SHARE_HOST");
  });

  it("keeps replicas for S3 while a host has one disk, and accepts the same command again", async () => {
    const enable = ["enable", "rgw", "--erasure", "auto"];
    expect(await cluster.run("n1", ...enable)).toContain("The data is replicated");
    expect(await cluster.cli("n1", ...enable)).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining("their data stays replicated"),
    });
  });

  it("chooses 3+3 only while each host has two working disks", async () => {
    await Promise.all(["n2", "n3"].map((node) => addDisks(node, 1, "ssd")));
    const create = ["pool", "create", "archive", "--erasure", "auto", "--pg-num", "8"];
    const osd = String((await osdsOf("n2"))[0]);
    await cluster.run("n2", "disk", "stop", osd);
    await cluster.ceph("n1", "osd", "down", osd);
    expect((await cluster.cli("n1", ...create)).stderr).toContain(`down or out (osd.${osd})`);
    await cluster.run("n2", "disk", "start", osd);
    expect(await cluster.run("n1", ...create)).toContain("erasure-coded 3+3");
    await data.write("archive.data", 8 * 2 ** 20);
    await waitForSpread("archive.data", 2);
  });

  it("refuses to remove a disk that the erasure-coded pool needs", async () => {
    const { stdout, stderr } = await cluster.cli(
      "n1",
      "disk",
      "remove",
      `${(await osdsOf("n2"))[0]}`,
      "--dry-run",
    );
    expect(stdout + stderr).toMatch(/is needed.*archive\.data/);
  });

  it("keeps reading and writing with 3+3 while a host is off", async () => {
    await cluster.healthy("n1");
    await cluster.run("n1", "cluster", "maintenance", "enter", "n3", "--check-only");
    await lab.kill("n3", "all");
    await data.write("archive.data", 8 * 2 ** 20);
    await data.verify();
    await lab.start("n3");
    await cluster.formed(trio);
    await waitForSpread("archive.data", 2);
  });

  it("warns while a fourth host has only one disk", async () => {
    await lab.add("n4");
    await cluster.formed([...trio, "n4"]);
    const hasHole = ({ up }: Group): boolean => up.includes(noOsd);
    expect(await addDisks("n4", 1, "hdd")).toContain("add a second disk to n4");
    await waitForGroups("archive.data", "to lack an OSD", (groups) => groups.some(hasHole));
    await waitForStatus(true, "SECOND_DISK_NEEDED");
    expect(await addDisks("n4", 1, "hdd")).not.toContain("second disk");
    await waitForGroups("archive.data", "to have all their OSDs", (groups) => !groups.some(hasHole));
    await waitForStatus(false, "SECOND_DISK_NEEDED");
    await data.verify();
  });
});
