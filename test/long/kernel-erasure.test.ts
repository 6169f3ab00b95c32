// A stock kernel writes to an SSD pool and to erasure-coded storage while one of four hosts is off.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Connection } from "#features/access/connect/contract.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { KernelLab, kernelSuite, mountPoints } from "#test/lab/support/kernel-lab.ts";
import { KernelWorkload } from "#test/lab/support/kernel-workload.ts";
import { addHardDisks, addSsds, fourHosts, typeSection } from "#test/lab/support/mixed-cluster.ts";

kernelSuite("kernel clients of erasure-coded storage", () => {
  let setup: KernelLab;
  let workload: KernelWorkload;

  /** Connects the client under this name, and mounts a new image of the pool with the same name. */
  async function mountImage(name: string, ...options: string[]): Promise<string> {
    const storage = ["--pool", name, "--image", "laptop", "--size", "1GiB", ...options];
    const reply = await setup.cluster.run("n1", "connect", "linux", name, ...storage, "--format", "json");
    await setup.client.ok((JSON.parse(reply) as Connection).script.join("\n"), minutes(10).deadlineMs);
    const device = `/dev/rbd/${name}/laptop`;
    await setup.client.ok(`set -e; mkfs.ext4 -q ${device}; mkdir /mnt/${name}; mount ${device} /mnt/${name}`);
    return `/mnt/${name}/work`;
  }

  beforeAll(async () => {
    setup = await KernelLab.up("kernel-erasure", { nodes: 4 });
    const { cluster, client } = setup;
    await addHardDisks(cluster, "4G");
    await addSsds(cluster, "4G");
    await typeSection(cluster, "Create storage");
    await cluster.healthy("n1");
    const directories = {
      ssd: await mountImage("images", "--fs", "home"),
      erasure: await mountImage("archive"),
      cephfs: `${mountPoints.cephfs}/work`,
    };
    expect(await client.ok("cat /proc/mounts")).toContain(` ${mountPoints.cephfs} ceph rw`);
    workload = new KernelWorkload(client, directories);
    await workload.start();
  }, minutes(25).deadlineMs);
  afterAll(() => setup?.down());

  it("write to the erasure-coded pools", async () => {
    expect(await setup.cluster.rados("n1", ["-p", "archive.data", "ls"])).toMatch(/^rbd_data\./m);
    expect(await setup.cluster.rados("n1", ["-p", "cephfs.home.erasure", "ls"])).toMatch(/\.00000000$/m);
  });

  it("continue while a host with both classes is off, and after it has returned", async () => {
    const { lab, cluster } = setup;
    await workload.measure("loss of n3", () => setup.loseHost("n3"));
    expect(await cluster.cephJson("n1", "osd", "stat")).toMatchObject({ num_osds: 7, num_up_osds: 5 });
    await workload.measure("return of n3", async () => {
      await lab.heal("n3");
      await lab.start("n3");
      await cluster.formed(fourHosts);
      await cluster.healthy("n3");
    });
  });

  it("have lost nothing that they wrote", () => setup.finishWorkload(workload));
});
