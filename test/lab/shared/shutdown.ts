import { expect, it } from "vitest";
import { minutes } from "../support/cluster.ts";
import { trio } from "../support/healthy-trio.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("stops Ceph on all members, and clears noout when they have all returned", async () => {
    const { lab, cluster } = shared;
    const hasNoout = async (): Promise<boolean> =>
      (await cluster.cephJson<{ flags: string }>("n2", "osd", "dump")).flags.includes("noout");
    await cluster.run("n3", "cluster", "shutdown", "--yes");
    expect(trio.flatMap((node) => [...cluster.daemons(node).keys()])).toEqual([]);

    await Promise.all(trio.map((node) => lab.kill(node, "all")));
    await Promise.all([lab.start("n2"), lab.start("n3")]);
    expect(await lab.waitFor("a quorum", async () => ({ noout: await hasNoout() }), minutes(2))).toEqual({
      noout: true,
    });
    await lab.start("n1");
    await lab.waitFor("noout to be cleared", async () => !(await hasNoout()), {
      ...minutes(3),
      everyMs: 1000,
    });
    await cluster.healthy("n1");
    await cluster.seated("n1", 3);
    await shared.verifyData("n1");
  });
}
