// An operator uses Ceph's own commands to remove what the cluster has created.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { ConfiguredDisk } from "../../src/features/disks/contract.ts";
import { type LabCluster, minutes } from "../lab/support/cluster.ts";
import { healthyTrio } from "../lab/support/healthy-trio.ts";
import type { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";
import { pidOf } from "../lab/support/supervised.ts";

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

  it("daemons get their deleted keys back", async () => {
    const units = [`osd.${(await diskOf("n2"))?.osd}`, "mgr.n2"];
    await lab.waitFor("a manager on n2", () => pidOf(lab, "n2", "mgr.n2"), slowly);
    for (const unit of units) await cluster.ceph("n1", "auth", "rm", unit);
    for (const unit of units) process.kill(await pidOf(lab, "n2", unit), "SIGKILL");
    for (const unit of units)
      await lab.waitFor(`the key of ${unit}`, () => cluster.ceph("n1", "auth", "get", unit), slowly);
    await cluster.healthy("n1", minutes(2));
  });

  it("the deleted admin key is restored", async () => {
    await cluster.ceph("n1", "auth", "rm", "client.admin");
    await lab.waitFor("a command to work", () => cluster.ceph("n3", "auth", "get", "client.admin"), slowly);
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
