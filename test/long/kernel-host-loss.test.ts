// A stock kernel writes to RBD, CephFS and NFS while hosts lose power. The cluster has Ceph's default settings.
import { afterAll, beforeAll, expect, it } from "vitest";
import { activateMdsOn } from "#test/lab/support/active-mds.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { KernelLab, kernelSuite } from "#test/lab/support/kernel-lab.ts";
import type { KernelWorkload } from "#test/lab/support/kernel-workload.ts";

kernelSuite("kernel clients when a host loses power", () => {
  let setup: KernelLab;
  let workload: KernelWorkload;

  /** The hosts on which a shell command prints something. */
  async function hostsWhere(command: string): Promise<string[]> {
    const results = await Promise.all(trio.map((host) => setup.lab.exec(host, ["sh", "-c", command])));
    return trio.filter((_, index) => results[index]?.stdout.trim() !== "");
  }

  /** The host of the NFS gateway that serves the client. Health checks are too short to receive 100 kB. */
  function gatewayHost(): Promise<string> {
    return setup.lab.waitFor(
      "exactly one NFS gateway to serve the client",
      async (note) => {
        const hosts = await hostsWhere(
          "ss -Hti state established sport = :12049 | grep -E 'bytes_received:[0-9]{6}'",
        );
        note(hosts);
        return hosts.length === 1 ? hosts[0] : undefined;
      },
      { ...minutes(2), everyMs: 1000 },
    );
  }

  async function loseAndRestore(host: string, roles: string): Promise<void> {
    const hasVip = (await hostsWhere(`ip -o address show to ${setup.vip}`)).includes(host);
    const description = `the host with ${roles}${hasVip ? " and the virtual IP" : ""}`;
    const stalls = await workload.measure(`loss of ${description}`, () => setup.loseHost(host));
    // Every write needs all three hosts until Ceph notices the loss, so no stall would mean that the fault missed.
    expect(stalls.rbd).toBeGreaterThan(1);
    await workload.measure("return of that host", () => setup.restoreHost(host));
  }

  beforeAll(async () => {
    setup = await KernelLab.up("kernel-loss");
    await setup.createStorage();
    await setup.mountStorage();
    workload = await setup.startWorkload();
  }, minutes(20).deadlineMs);
  afterAll(() => setup?.down());

  it("continue after the loss of a host that has neither the active MDS nor their NFS gateway", async () => {
    const gateway = await gatewayHost();
    const [{ active }] = JSON.parse(await setup.cluster.run("n1", "fs", "list", "--format", "json"));
    const host = trio.find((name) => name !== gateway && name !== active[0]) ?? "";
    await loseAndRestore(host, "a monitor and an OSD");
  });

  it("continue after the loss of the host with the active MDS and their NFS gateway", async () => {
    const gateway = await gatewayHost();
    await activateMdsOn(setup.cluster, gateway);
    await workload.progress();
    await loseAndRestore(gateway, "the active MDS and the NFS gateway");
  });

  it("have lost nothing that they wrote", () => setup.finishWorkload(workload));
});
