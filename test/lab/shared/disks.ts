import { expect, it } from "vitest";
import type { DiskList } from "#features/storage/disks/disk-lists.ts";
import { isRootless } from "#scripts/lab/machine.ts";
import { erasure } from "../support/erasure.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("adds a disk, and drains and erases it from another member", async () => {
    const { lab, cluster } = shared;
    const osds = () => cluster.cephJson<number[]>("n1", "osd", "ls");
    const before = await osds();
    const [device = ""] = isRootless() ? ["loop,1G,1"] : await lab.disk("n2", "1G");
    await cluster.run("n2", "disk", "add", device);
    const osd = `osd.${(await osds()).find((id) => !before.includes(id))}`;
    await cluster.healthy("n1");
    const { pg_stats } = await cluster.cephJson<{ pg_stats: unknown[] }>("n1", "pg", "ls-by-osd", osd);
    expect(pg_stats).not.toEqual([]);

    if (!isRootless()) {
      const { stderr } = await cluster.cli("n1", "disk", "replace", osd, device);
      expect(stderr).toMatch(/DISK_IN_USE.*--erase-first/s);
    }

    // cmp exits with 1 if the disk has data behind its labels.
    const compare = async (): Promise<number | null> =>
      (await lab.exec("n2", ["cmp", "-s", "-i", "2M", "-n", "1020M", device, "/dev/zero"])).exitCode;
    if (!isRootless()) expect(await compare()).toBe(1);

    await cluster.run("n3", "disk", "remove", osd);
    expect(await osds()).toEqual(before);
    expect(cluster.daemons("n2").has(osd)).toBe(false);
    const { AvailableDisks } = JSON.parse(await cluster.run("n2", "disk", "list", "--json")) as DiskList;
    expect(AvailableDisks.map(({ Path }) => Path)).toEqual(isRootless() ? [] : [device]);
    if (!isRootless()) {
      expect(await erasure(lab, "n2")).toMatchObject({ state: "success" });
      expect(await compare()).toBe(0);
    }
    await shared.verifyData("n1");
  });
}
