// An operator uses Ceph's own commands to remove what the cluster has created.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { ConfiguredDisk } from "#api/contract/disks.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { healthyTrio } from "#test/lab/support/healthy-trio.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { pidOf } from "#test/lab/support/supervised.ts";

labSuite("after Ceph's own commands", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const slowly = { ...minutes(1.5), everyMs: 1000 };
  const diskOf = async (node: string): Promise<ConfiguredDisk | undefined> =>
    ((await lab.get("n1", "/1.0/disks")) as ConfiguredDisk[]).find(({ location }) => location === node);

  beforeAll(async () => {
    ({ lab, cluster } = await healthyTrio("byhand"));
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("a removed monitor comes back", async () => {
    await cluster.ceph("n1", "mon", "remove", "n2");
    await lab.waitFor(
      "three monitors in quorum",
      async () => (await cluster.cephJson<{ quorum: number[] }>("n1", "quorum_status")).quorum.length === 3,
      slowly,
    );
    await cluster.settled("n1");
  });

  const keyOf = (entity: string): Promise<string> => cluster.ceph("n1", "auth", "get-key", entity);
  const warnings = async (node: string): Promise<string[]> =>
    (await lab.cephStatus(node)).conditions.map(({ code }) => code);

  it("a renamed pool keeps its data, and a client that loses access to it is reported", async () => {
    const rename = (from: string, to: string): Promise<string> =>
      cluster.ceph("n1", "osd", "pool", "rename", from, to);
    const isReported = async (): Promise<boolean> => (await warnings("n2")).includes("CLIENT_POOL_MISSING");
    await cluster.run("n1", "pool", "create", "guests", "--pg-num", "4");
    await cluster.run("n1", "connect", "libvirt", "host", "--pool", "guests", "--newer-key");
    await cluster.put("n1", "guests", "disk", "a guest's data");
    const asClient = ["-n", "client.connect-host", "--key", (await keyOf("client.connect-host")).trim()];
    const read = (pool: string): Promise<string> =>
      cluster.rados("n2", [...asClient, "-p", pool, "get", "disk", "-"]);
    expect(await isReported()).toBe(false);

    await rename("guests", "renamed");
    expect(await cluster.object("n2", "renamed", "disk")).toBe("a guest's data");
    await expect(read("renamed")).rejects.toThrow(/not permitted/);
    await lab.waitFor("the warning", isReported, slowly);
    const pools = await cluster.run("n2", "pool", "list");
    expect([pools.includes("renamed"), pools.includes("guests")]).toEqual([true, false]);
    expect((await cluster.cli("n1", "connect", "libvirt", "host")).stderr).toContain(
      "ceph osd pool rename NEW-NAME guests",
    );

    await rename("renamed", "guests");
    expect(await read("guests")).toBe("a guest's data");
    await lab.waitFor("the warning to end", async () => !(await isReported()), slowly);
    await cluster.run("n1", "connect", "remove", "host", "--force");
  });

  it("daemons get new secrets for their deleted keys, and adopt a key that the operator has created", async () => {
    const osd = `osd.${(await diskOf("n2"))?.osd}`;
    const units = [osd, "mgr.n2", "mds.n2"];
    const pids = (): Promise<number[]> => Promise.all(units.map((unit) => pidOf(lab, "n2", unit)));
    const before = await lab.waitFor("the daemons of n2", pids, slowly);
    const leaked = await Promise.all(units.map(keyOf));
    const [{ caps }] = await cluster.cephJson<[{ caps: object }]>("n1", "auth", "get", "mds.n2");
    for (const unit of units) await cluster.ceph("n1", "auth", "rm", unit);
    const own = await cluster.ceph(
      "n1",
      "auth",
      "get-or-create-key",
      "mds.n2",
      ...Object.entries(caps).flat(),
    );
    // The exit of one daemon makes the node check all keys. The OSD and the MDS are still running.
    process.kill(await pidOf(lab, "n2", "mgr.n2"), "SIGKILL");

    const keys = await lab.waitFor("all keys", () => Promise.all(units.map(keyOf)), slowly);
    expect(keys.filter((key) => leaked.includes(key))).toEqual([]);
    expect(keys[2]).toBe(own.trim());
    await lab.waitFor(
      "the manager and the MDS to serve after a restart",
      async (note) => {
        type Report = { osdmap: { num_up_osds: number }; mgrmap: { num_standbys: number } };
        const { osdmap, mgrmap } = await cluster.cephJson<Report>("n1", "status");
        const now = await pids();
        note({ osdmap, mgrmap, before, now });
        await cluster.ceph("n1", "tell", osd, "version");
        const mds = await cluster.cephJson<{ state: string }>("n2", "daemon", "mds.n2", "status");
        const isServing = osdmap.num_up_osds === 3 && mgrmap.num_standbys === 2 && mds.state === "up:standby";
        return isServing && now.slice(1).every((pid) => !before.includes(pid));
      },
      slowly,
    );
    // The OSD has taken its key without a restart. It needs that key to open a new session with a monitor.
    await lab.waitFor(
      "the node to finish with the OSD",
      async () =>
        (await lab.run("n2", ["cat", `/var/lib/microceph/data/osd/ceph-${osd.slice(4)}/keyring`])).includes(
          keys[0] ?? "",
        ),
      slowly,
    );
    for (const node of ["n1", "n2", "n3"]) process.kill(await pidOf(lab, node, `mon.${node}`), "SIGKILL");
    await lab.waitFor(
      "the OSD to have a session with a restarted monitor",
      async () =>
        (await cluster.ceph("n1", "tell", "mon.*", "sessions"))
          .replaceAll(" ", "")
          .includes(`"entity_name":"${osd}"`),
      slowly,
    );
    await cluster.healthy("n1", minutes(2));
    expect(await pidOf(lab, "n2", osd)).toBe(before[0]);
  });

  it("the deleted admin key is restored, with a warning that lasts until the keys are rotated", async () => {
    const leaked = await keyOf("client.admin");
    await cluster.ceph("n1", "auth", "rm", "client.admin");
    await lab.waitFor("a command to work", () => cluster.ceph("n3", "auth", "get", "client.admin"), slowly);
    await lab.waitFor(
      "the warning",
      async () => (await warnings("n3")).includes("ADMIN_KEY_RESTORED"),
      slowly,
    );
    expect(JSON.stringify((await lab.cephStatus("n3")).conditions)).toContain(
      "microceph cluster rotate-keys",
    );
    await lab.waitFor(
      "a healthy cluster",
      async () => (await lab.cephStatus("n1")).health?.status === "HEALTH_OK",
      slowly,
    );
    await cluster.run("n1", "cluster", "rotate-keys");
    expect(await keyOf("client.admin")).not.toBe(leaked);
    await lab.waitFor(
      "no warning",
      async () => !(await warnings("n3")).includes("ADMIN_KEY_RESTORED"),
      slowly,
    );
  });

  it("a purged OSD is reported, and `disk remove` releases its disk", async () => {
    const osd = String((await diskOf("n3"))?.osd);
    await cluster.run("n3", "disk", "stop", osd);
    await cluster.ceph("n1", "osd", "down", osd);
    await cluster.ceph("n1", "osd", "purge", osd, "--force");
    await lab.waitFor(
      "the advice",
      async (note) => {
        const disk = await diskOf("n3");
        note(disk);
        return disk?.reason?.endsWith(`to erase its disk, run: microceph disk remove ${osd}`);
      },
      slowly,
    );
    await cluster.run("n1", "disk", "remove", osd);
    expect(await lab.run("n3", ["ls", "/var/lib/microceph/data/osd"])).toBe("");
    await cluster.run("n3", "disk", "add", "loop,1G,1");
    await cluster.healthy("n1", minutes(2));
    expect(await cluster.object("n1", "data", "before")).toBe("written when all was well");
  });
});
