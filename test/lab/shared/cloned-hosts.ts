import { expect, it } from "vitest";
import { conditionCleared, conditionText, restoreHost, snapshotHost } from "../support/cloned-hosts.ts";
import { trio } from "../support/healthy-trio.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("blocks a clone of a member, and resets it without harm to the original", async () => {
    const { lab, cluster } = shared;
    // A hypervisor copies a consistent point in time.
    await lab.pause("n2");
    const image = await snapshotHost(lab, "n2").finally(() => lab.resume("n2"));
    const daemons = cluster.daemons("n2");
    const clone = await shared.addHost();
    await restoreHost(lab, clone, image, "n2");
    await lab.start(clone);
    await conditionText(lab, clone, "NODE_BLOCKED");
    await conditionText(lab, "n2", "DUPLICATE_BLOCKED");
    expect((await cluster.cli(clone, "cluster", "unblock", "--yes-i-really-mean-it")).stderr).toContain(
      "[DUPLICATE_NODE]",
    );
    expect(cluster.daemons(clone).size).toBe(0);

    await cluster.run(clone, "cluster", "reset", "--keep-disks");
    await conditionCleared(lab, "n2", "DUPLICATE_BLOCKED");
    await lab.kill(clone, "all");
    await cluster.formed(trio);
    expect(cluster.daemons("n2")).toEqual(daemons);
    await cluster.healthy("n1");
  });
}
