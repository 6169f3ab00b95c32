// What status and plans say about OSDs that share a disk, and about the member with the backup disk.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

rootSuite("a cluster whose parts depend on one disk or one member", "block devices", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const shell = (node: string, script: string): Promise<string> =>
    lab.run(node, ["sh", "-ec", `export MICROCEPH_PASSPHRASE='a long passphrase'; ${script}`], minutes(3));

  async function survives(expected: string): Promise<void> {
    const read = async (): Promise<string> =>
      (JSON.parse(await cluster.run("n1", "capacity", "--format", "json")) as Capacity).survives.text;
    await expect.poll(read, { timeout: 120_000, interval: 1000 }).toContain(expected);
  }

  beforeAll(async () => {
    lab = await Lab.up("shared-disks", { nodes: 2 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.formed(["n1", "n2"]);
  });
  afterAll(() => lab?.down());

  it("counts loop files as one disk, and stays healthy", async () => {
    await shell("n1", "microceph disk add loop,1G,3; microceph pool create data");
    await survives("no failure of the disk that osd.1, osd.2 and osd.3 share");
    await cluster.healthy("n1");
    expect(await cluster.run("n1", "status")).toContain("HEALTH_OK");
  });

  it("counts partitions as one disk, and whole disks separately", async () => {
    const [parted = "", ...whole] = await lab.disk("n1", "3G", 3);
    await shell(
      "n1",
      `printf 'label: gpt\\n,1G\\n,1G\\n' | sfdisk -q --no-reread ${parted}; partx -u ${parted}`,
    );
    await lab.waitFor(
      "the partitions",
      () => lab.run("n1", ["ls", `${parted}p1`, `${parted}p2`]),
      minutes(1),
    );
    for (const disks of [[`${parted}p1`, `${parted}p2`], whole])
      await cluster.run("n1", "disk", "add", ...disks);
    await cluster.ceph("n1", "osd", "out", "1", "2", "3");
    await cluster.healthy("n1");
    await survives("no failure of the disk that osd.4 and osd.5 share");
    await cluster.ceph("n1", "osd", "out", "5");
    await survives("any one disk, but not host n1");
  });

  it("names the backup disk in a removal's plan, with advice that works", async () => {
    const [usb = ""] = await lab.disk("n2", "1G");
    await shell(
      "n2",
      `microceph backup target add usb ${usb}; microceph backup target set --exclude cluster; microceph backup run`,
    );
    const plan = await cluster.run("n1", "cluster", "remove", "n2", "--dry-run");
    expect(plan).toContain("What depends on n2:\n  - The backups to usb stop");
    await shell("n1", /microceph backup target remove \w+/.exec(plan)?.[0] ?? "false");
    expect(await cluster.run("n1", "cluster", "remove", "n2", "--dry-run")).not.toContain("backups");
  });
});
