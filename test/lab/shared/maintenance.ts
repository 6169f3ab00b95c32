import { expect, it } from "vitest";
import type { DiskList } from "#features/storage/disks/disk-lists.ts";
import { minutes } from "../support/cluster.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("stops a member's OSD under noout, refuses a second member, and restores everything", async () => {
    const { lab, cluster } = shared;
    const disks = JSON.parse(await cluster.run("n1", "disk", "list", "--json")) as DiskList;
    const osd = disks.ConfiguredDisks.find(({ location }) => location === "n2")?.osd;
    const osdMap = () =>
      cluster.cephJson<{ crush_node_flags: unknown; osds: { osd: number; up: number }[] }>(
        "n1",
        "osd",
        "dump",
      );
    const isUp = async (): Promise<boolean> => (await osdMap()).osds.find((one) => one.osd === osd)?.up === 1;

    const plan = await cluster.run("n3", "cluster", "maintenance", "enter", "n2", "--dry-run");
    expect(plan).toContain(`Check if osds [${osd}] in node 'n2' are ok-to-stop.\n`);
    expect((await osdMap()).crush_node_flags).toEqual({});

    const entered = await cluster.run("n3", "cluster", "maintenance", "enter", "n2", "--stop-osds");
    expect(entered).toContain("Stop osd service in node 'n2'. (succeeded)\n");
    expect((await osdMap()).crush_node_flags).toEqual({ n2: ["noout"] });
    await lab.waitFor("the OSD to be down", async () => !(await isUp()), minutes(2));
    expect((await cluster.cephJson<{ active_name: string }>("n1", "mgr", "dump")).active_name).not.toBe("n2");
    await shared.verifyData("n1");
    const second = await cluster.cli("n1", "cluster", "maintenance", "enter", "n3");
    expect([second.exitCode, second.stdout]).toEqual([4, expect.stringContaining("(failed: ")]);

    await cluster.run("n1", "cluster", "maintenance", "exit", "n2");
    expect((await osdMap()).crush_node_flags).toEqual({});
    await lab.waitFor("the OSD to be up", isUp, minutes(2));
    await cluster.healthy("n1");
  });
}
