// A cluster grows from one host to six in three racks with the manual's commands, and then loses each rack in turn.

import { afterAll, beforeAll, expect, it } from "vitest";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import { CheckedData } from "#test/lab/support/checked-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { LabWorld } from "#test/lab/support/lab-world.ts";
import { toleratedFailures } from "#test/lab/support/tolerated-failures.ts";
import { observe } from "#test/life/observation.ts";

/** The first three hosts get the monitors, and two of them share a zone. */
const zones = { a: ["n1", "n2"], b: ["n3", "n5"], c: ["n4", "n6"] } as const;

labSuite("a cluster in three racks", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let world: LabWorld;
  /** A client in each of two racks, so that one is running whichever rack is off. */
  let clients: { n1: CheckedData; n3?: CheckedData };

  const addDisk = async (host: string, ...options: string[]) =>
    cluster.cli(
      "n1",
      "disk",
      "add",
      await world.installDisk(host, { units: 1 }),
      "--target",
      host,
      ...options,
    );
  const setZone = (host: string, zone: string) =>
    cluster.run("n1", "cluster", "zone", "set", host, zone, "--yes");
  const survives = async (): Promise<string> =>
    toleratedFailures((await world.request<Capacity>("n1", "capacity")).survives);
  /** Asks the monitors for each mapping, because `pg dump` lags behind the OSD map. */
  const shortGroups = async () => {
    type Pool = { pool_id: number; size: number; pg_num: number };
    const pool = await world.ceph<Pool>("osd", "pool", "get", "data", "all");
    const groups = [];
    for (let seed = 0; seed < pool.pg_num; seed++) {
      groups.push(await world.ceph<{ up: number[] }>("pg", "map", `${pool.pool_id}.${seed.toString(16)}`));
    }
    expect(groups).not.toHaveLength(0);
    return groups.filter(({ up }) => up.length < pool.size);
  };
  const incident = (code: string) =>
    lab.waitFor(
      `the incident ${code}`,
      async () => {
        await survives();
        return (await lab.cephStatus("n1")).incidents?.find((one) => one.code === code);
      },
      minutes(2),
    );

  beforeAll(async () => {
    lab = await Lab.up("racks", { nodes: 1 });
    [cluster, world] = [new LabCluster(lab), new LabWorld(lab)];
    await world.join("n1");
    await setZone("n1", "a");
    await addDisk("n1");
    clients = { n1: new CheckedData(lab, "n1") };
  });
  afterAll(async () => {
    await world?.stop();
    await lab?.down();
  });

  it("moves a monitor when a third zone appears, and then spreads the copies over racks", async () => {
    for (const [host, zone] of [
      ["n2", "a"],
      ["n3", "b"],
    ] as const) {
      await world.join(host);
      await setZone(host, zone);
      expect(await addDisk(host)).toMatchObject({ exitCode: 0 });
    }
    await world.settle();
    await cluster.run("n1", "pool", "create", "data", "--pg-num", "16");
    await clients.n1.write("data", 8 * 2 ** 20);
    await world.settle();
    expect(await survives()).toBe("any one host, but not rack a");
    await world.join("n4");
    await setZone("n4", "c");
    await addDisk("n4");
    await expect.poll(survives, { timeout: 240_000, interval: 3000 }).toBe("any one host, or any one rack");
    await world.settle();
    expect((await observe(world)).monitors.toSorted()).toEqual(["n1", "n3", "n4"]);
  });

  it("keeps the disk of a host without a zone out of the way, and names the next command", async () => {
    await world.join("n5");
    const added = await addDisk("n5");
    expect(added).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining("cluster zone set n5 ZONE --yes"),
    });
    await world.settle();
    expect(await shortGroups()).toEqual([]);
    expect((await incident("HOST_NEEDS_ZONE")).action.command).toBe(
      "microceph cluster zone set n5 ZONE --yes",
    );
    await clients.n1.verify();
  });

  it("reports a host that an earlier version left outside the racks, and repairs it", async () => {
    await cluster.ceph("n1", "osd", "crush", "move", "n5", "root=default");
    expect(await incident("HOST_OUTSIDE_RACKS")).toMatchObject({ severity: "error" });
    expect(await survives()).toMatch(/^unknown: /);
    await setZone("n5", "b");
    await expect.poll(survives, { timeout: 120_000, interval: 3000 }).toBe("any one host, or any one rack");
    expect(await shortGroups()).toEqual([]);
    await world.settle();
  });

  it("refuses to move the only disk of a rack to another rack", async () => {
    const { id } = (await observe(world)).osds.find(({ host }) => host === "n4") ?? {};
    const replace = [
      "disk",
      "replace",
      "--erase-first",
      `${id}`,
      await world.installDisk("n1", { units: 1 }),
      "--target",
      "n1",
    ];
    for (const options of [["--dry-run"], []]) {
      expect((await cluster.cli("n1", ...replace, ...options)).stderr).toContain("cannot move to n1");
    }
  });

  it("keeps the DB of a replaced OSD on its partition of the fast disk", async () => {
    await world.join("n6");
    await setZone("n6", "c");
    await lab.disk("n6", "1G");
    const [fast = ""] = await lab.disk("n6", "3G");
    const match = ["--osd-match", "lt(@size,2GiB)", "--db-match", "gt(@size,2GiB)", "--db-size", "1GiB"];
    await cluster.run("n6", "disk", "add", ...match);
    await world.settle();
    const osdOfN6 = async () => (await observe(world)).osds.find(({ host }) => host === "n6");
    const before = await osdOfN6();
    expect(before).toMatchObject({ rack: "az.c", hasDb: true });
    await cluster.run(
      "n1",
      "disk",
      "replace",
      "--erase-first",
      `${before?.id}`,
      await world.installDisk("n6", { units: 1 }),
    );
    await world.settle();
    expect(await osdOfN6()).toEqual(before);
    expect((await lab.run("n6", ["sfdisk", "--dump", fast])).match(/microceph db/g)).toHaveLength(1);
  });

  it("gives three file systems a standby, and enough metadata servers outside each rack", async () => {
    for (const name of ["one", "two", "three"]) await cluster.run("n1", "fs", "create", name);
    const leastOutsideRack = async (): Promise<number> => {
      const { metadataServers } = await observe(world);
      const outside = (hosts: readonly string[]): number =>
        metadataServers.filter((one) => !hosts.includes(one)).length;
      return Math.min(...Object.values(zones).map(outside));
    };
    await expect.poll(leastOutsideRack, { timeout: 180_000, interval: 2000 }).toBe(3);
    await cluster.healthy("n1");
    await expect.poll(survives, { timeout: 60_000, interval: 3000 }).toBe("any one host, or any one rack");
  });

  it.each(Object.entries(zones))("keeps accepting writes without rack %s", async (zone, hosts) => {
    const host = zone === "a" ? "n3" : "n1";
    // Each client counts its own objects, so the second client has a pool of its own.
    const pool = zone === "a" ? "other" : "data";
    if (zone === "a") await cluster.run("n1", "pool", "create", pool, "--pg-num", "8");
    clients[host] ??= new CheckedData(lab, host);
    const writer = await clients[host].startWriter([pool]);
    await Promise.all(hosts.map((one) => world.setPower(one, false)));
    await clients[host].verify();
    await cluster.put(host, pool, `without-${zone}`, "written");
    await cluster.waitForCeph(
      host,
      "every file system to be served",
      async (query) =>
        (await query<{ fsmap: { by_rank: { status: string }[] } }>("status")).fsmap.by_rank.filter(
          ({ status }) => status === "up:active",
        ).length === 3,
      minutes(3),
    );
    for (const one of hosts) await world.setPower(one, true);
    const { errors, writes } = await writer.stop();
    expect(errors).toEqual([]);
    expect(writes).toBeGreaterThan(0);
    await world.settle();
    await clients.n1.verify();
  });

  it("counts a host in maintenance as off", async () => {
    await cluster.run("n1", "cluster", "maintenance", "enter", "n3");
    const { id } = (await observe(world)).osds.find(({ host }) => host === "n2") ?? {};
    const disk = await world.installDisk("n2", { units: 1 });
    for (const command of [
      ["disk", "replace", `${id}`, disk, "--erase-first"],
      ["cluster", "upgrade", "run", "--all"],
    ]) {
      expect((await cluster.cli("n1", ...command)).stderr).toContain("microceph cluster maintenance exit n3");
    }
    await cluster.run("n1", "cluster", "maintenance", "exit", "n3");
  });

  it("keeps a metadata server for each file system", async () => {
    const { metadataServers } = await observe(world);
    for (const host of ["n1", "n2", "n3", "n4", "n5", "n6"].filter((one) => !metadataServers.includes(one))) {
      await cluster.run("n1", "enable", "mds", "--target", host);
    }
    for (const host of ["n2", "n4", "n6"]) await cluster.run("n1", "disable", "mds", "--target", host);
    expect((await cluster.cli("n1", "disable", "mds", "--target", "n5")).stderr).toContain("[DAEMON_NEEDED]");
    expect((await cluster.cli("n1", "cluster", "remove", "n5")).stderr).toContain("[MDS_NEEDED]");
  });
});
