// A stock Debian 13 machine uses RBD, CephFS and NFS while its tickets expire, a monitor moves and it reboots.
// The cluster has Ceph's default settings, except for the lifetime of tickets.
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Connection } from "#features/access/connect/contract.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { KernelLab, kernelSuite, mountPoints, rbdDevice } from "#test/lab/support/kernel-lab.ts";
import type { KernelWorkload } from "#test/lab/support/kernel-workload.ts";

const ticketSeconds = 60;

kernelSuite("a client with a stock kernel", () => {
  let setup: KernelLab;
  let workload: KernelWorkload;
  let connection: Connection;
  let mountedAt: number;

  beforeAll(async () => {
    const settings = ["mon", "service"].map((kind) => `auth ${kind} ticket ttl = ${ticketSeconds}`);
    setup = await KernelLab.up("kernel", { settings });
    await setup.createStorage();
    connection = await setup.mountStorage();
    mountedAt = performance.now();
    workload = await setup.startWorkload();
  }, minutes(20).deadlineMs);
  afterAll(() => setup?.down());

  it("runs Linux 6.12 and has no route out of the lab's network", async () => {
    expect(await setup.client.ok("uname -r")).toMatch(/^6\.12\./);
    expect(await setup.client.ok("ip -4 route")).toMatch(/^10\.77\.\d+\.0\/24 dev eth0 [^\n]*\n$/);
  });

  it("has a key of the older type, and the cluster is healthy", async () => {
    expect(connection.older_key).toBe(true);
    await setup.cluster.healthy("n1");
  });

  it("renews its tickets with that key", async () => {
    const { cluster } = setup;
    expect(await cluster.ceph("n1", "config", "show", "mon.n1", "auth_service_ticket_ttl")).toMatch(
      `${ticketSeconds}`,
    );
    // A daemon keeps three generations of service keys. After that time it cannot read the client's first tickets.
    await workload.measure("ticket renewal", () =>
      delay(Math.max(0, mountedAt + 3 * ticketSeconds * 1000 - performance.now())),
    );
    // Ceph checks a ticket only when a connection opens, so the OSDs and the MDS must drop their connections.
    await workload.measure("new connections with renewed tickets", async () => {
      await cluster.ceph("n1", "osd", "down", "1", "2", "3");
      await workload.progress();
      await cluster.ceph("n1", "mds", "fail", "home:0");
    });
    await cluster.healthy("n1");
  });

  it("continues when the monitor that it uses moves to a new host", async () => {
    const { cluster, client, lab } = setup;
    await lab.add("n4");
    await cluster.formed([...trio, "n4"]);
    const peer = await client.ok("ss -Htn state established '( dport = :3300 or dport = :6789 )'");
    const { nodes } = await lab.status();
    const from = nodes.find(({ ip }) => peer.includes(`${ip}:`))?.name ?? "";
    expect(trio).toContain(from);
    await workload.measure("move of a monitor", async () => {
      await cluster.run("n4", "disable", "mon", "--target", from);
      const expected = [...trio.filter((name) => name !== from), "n4"].join();
      await cluster.waitForCeph(
        "n4",
        `monitors on ${expected}`,
        async (query) => {
          const { mons } = await query<{ mons: { name: string }[] }>("mon", "dump");
          return `${mons.map(({ name }) => name).sort()}` === expected;
        },
        { ...minutes(4), everyMs: 1000 },
      );
      await cluster.healthy("n4");
    });
  });

  it("has lost nothing that it wrote", () => setup.finishWorkload(workload));

  it("mounts everything again after a reboot, and the cluster stays healthy", async () => {
    await setup.rebootClient();
    await workload.verify();
    await setup.finishWorkload(await setup.startWorkload());
    await setup.cluster.healthy("n1");
  });

  it("reads the same image with qemu-img as with the kernel", async () => {
    const user = connection.entity.replace("client.", "");
    await setup.client.ok(`set -e
      umount ${mountPoints.rbd}
      qemu-img dd bs=1M count=8 if=rbd:images/laptop:id=${user}:conf=$(echo /etc/ceph/laptop-*.conf) of=/root/start.img
      head -c 8M ${rbdDevice} | cmp - /root/start.img`);
  });
});
