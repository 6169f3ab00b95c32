import { expect, it } from "vitest";
import { trio } from "../support/healthy-trio.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("refuses to remove a member whose replicas have nowhere to go", async () => {
    const refused = await shared.cluster.cli("n1", "cluster", "remove", "n3");
    expect([refused.exitCode, refused.stderr]).toEqual([4, expect.stringContaining("[OSD_NEEDED]")]);
    expect((await shared.lab.mesh("n1")).members).toHaveLength(3);
  });

  it("removes a member that stores data, with its OSD and its keys", async () => {
    const { lab, cluster } = shared;
    const osds = () => cluster.cephJson<number[]>("n1", "osd", "ls");
    const before = await osds();
    const host = await shared.addHost();
    await lab.start(host);
    await cluster.formed([...trio, host]);
    await cluster.run(host, "waitready", "--timeout", "120");
    await cluster.run(host, "disk", "add", "loop,1G,1");
    const osd = `osd.${(await osds()).find((id) => !before.includes(id))}`;
    await cluster.healthy("n1");
    const { pg_stats } = await cluster.cephJson<{ pg_stats: unknown[] }>("n1", "pg", "ls-by-osd", osd);
    expect(pg_stats).not.toEqual([]);

    await cluster.run("n2", "cluster", "remove", host);
    await cluster.removed(host);
    await lab.kill(host, "all");
    await cluster.formed(trio);
    await cluster.settled("n1");
    expect(await osds()).toEqual(before);
    const keys = await cluster.cephJson<{ auth_dump: { entity: string }[] }>("n1", "auth", "ls");
    expect(keys.auth_dump.filter(({ entity }) => entity === osd || entity.endsWith(`.${host}`))).toEqual([]);
    await cluster.healthy("n1");
    await shared.verifyData("n1");
  });
}
