// A stock kernel writes to RBD, CephFS and NFS while the cluster goes from Ceph 18 to 20 and renews its keys.
// The cluster has Ceph's default settings.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { UpgradeReply } from "#features/lifecycle/upgrade/contract.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { KernelLab, kernelSuite } from "#test/lab/support/kernel-lab.ts";
import type { KernelWorkload } from "#test/lab/support/kernel-workload.ts";

kernelSuite("kernel clients during an upgrade from Ceph 18 to 20", () => {
  let setup: KernelLab;
  let workload: KernelWorkload;
  let clientEntity: string;

  async function warnings(): Promise<string[]> {
    type Health = { checks: Record<string, { muted: boolean }> };
    const { checks } = await setup.cluster.cephJson<Health>("n1", "health");
    return Object.entries(checks).flatMap(([code, { muted }]) => (muted ? [] : [code]));
  }

  beforeAll(async () => {
    setup = await KernelLab.up("kernel-upgrade", { ceph: "18" });
    await setup.createStorage();
    clientEntity = (await setup.mountStorage()).entity;
    workload = await setup.startWorkload();
  }, minutes(20).deadlineMs);
  afterAll(() => setup?.down());

  it("continue while every daemon restarts and gets a new key", {
    timeout: minutes(30).deadlineMs,
  }, async () => {
    const { lab, cluster } = setup;
    const keyOf = (entity: string): Promise<string> => cluster.ceph("n1", "auth", "get-key", entity);
    const [clientKey, osdKey] = [await keyOf(clientEntity), await keyOf("osd.1")];
    await workload.measure("upgrade from Ceph 18 to 20", async () => {
      for (const host of trio) {
        await lab.upgrade(host, "20");
        await lab.kill(host, "daemon");
        await lab.start(host);
        await cluster.run(host, "waitready", "--timeout", "120");
      }
      await cluster.formed(trio);
      await cluster.holder("n1");
      const command = ["microceph", "cluster", "upgrade", "run", "--format", "json"];
      const reply = (await lab.json("n1", command, minutes(20))) as UpgradeReply;
      expect(reply.release).toBe("tentacle");
    });
    expect(await keyOf("osd.1")).not.toBe(osdKey);
    expect(await keyOf(clientEntity)).toBe(clientKey);
  });

  it("have lost nothing that they wrote", () => setup.finishWorkload(workload));

  it("mount everything again after a reboot, and at most the expiring service keys cause a warning", async () => {
    await setup.rebootClient();
    await workload.verify();
    // Ceph warns about its older service keys until they expire, because wiping them would block older clients.
    await expect
      .poll(warnings, { timeout: minutes(2).deadlineMs, interval: 2000 })
      .toBeOneOf([[], ["AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE"]]);
  });
});
