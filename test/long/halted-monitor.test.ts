// The only monitor's host is rolled back by so few epochs that its own boot would let the monitor catch up.
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  conditionCleared,
  conditionText,
  restoreHost,
  snapshotHost,
} from "#test/lab/support/cloned-hosts.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("a monitor that is rolled back by a few epochs", () => {
  const hosts = ["n1", "n2"];
  const images = new Map<string, string>();
  let lab: Lab;
  let cluster: LabCluster;

  async function rollBack(host: string): Promise<void> {
    await lab.kill(host, "all");
    await restoreHost(lab, host, images.get(host) ?? "", host);
    await lab.start(host);
  }

  beforeAll(async () => {
    lab = await Lab.up("halted", { nodes: 2 });
    cluster = new LabCluster(lab);
    await cluster.bootstrappedWithDisks(hosts);
    await cluster.settled("n1");
    for (const host of hosts) await lab.pause(host, "ceph-osd");
    await lab.pause("n1", "ceph-mon");
    for (const host of hosts) await lab.pause(host);
    for (const host of hosts) images.set(host, await snapshotHost(lab, host));
    for (const host of hosts) await lab.resume(host);
    await cluster.formed(hosts);
    await cluster.ceph("n1", "osd", "pool", "create", "later", "1", "--size", "2", "--autoscale-mode", "off");
    await cluster.put("n1", "later", "new", "in a pool that the snapshot lacks");
    await rollBack("n1");
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("is stopped before it catches up", async () => {
    for (const host of hosts) {
      await lab.waitFor(
        `${host} to report the stopped monitor`,
        async () => (await conditionText(lab, host, "MONITOR_ROLLED_BACK")).includes("monitor was stopped"),
        { deadlineMs: 30_000, everyMs: 500 },
      );
    }
    expect(cluster.daemons("n1").has("mon.n1")).toBe(false);
  });

  it("stays stopped after both hosts have restarted", async () => {
    for (const host of hosts) await lab.kill(host, "all");
    await Promise.all(hosts.map((host) => lab.start(host)));
    await cluster.formed(hosts);
    await lab.waitFor(
      "the other daemons of n1, which start after the monitor's check",
      async () => [...cluster.daemons("n1").keys()].some((name) => name.startsWith("osd.")),
      { deadlineMs: 30_000 },
    );
    expect(cluster.daemons("n1").has("mon.n1")).toBe(false);
    await conditionText(lab, "n2", "MONITOR_ROLLED_BACK");
  });

  it("resumes by itself when the other host is rolled back to the same moment", async () => {
    await rollBack("n2");
    for (const host of hosts) await conditionCleared(lab, host, "MONITOR_ROLLED_BACK");
    expect(await cluster.ceph("n2", "osd", "pool", "ls")).not.toContain("later");
  });
});
