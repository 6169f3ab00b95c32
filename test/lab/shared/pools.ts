import { expect, it } from "vitest";
import type { CreatedPool } from "#features/storage/pools/contract.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("stores the images of an erasure-coded pool in its companion, and removes both pools", async () => {
    const { cluster, lab } = shared;
    expect((await cluster.cli("n1", "pool", "create", "coded", "--erasure", "2+2")).stderr).toContain(
      "on 4 hosts",
    );
    const { storage } = await shared.json<CreatedPool>(
      "n1",
      "pool",
      "create",
      "coded",
      "--erasure",
      "2+1",
      "--pg-num",
      "2",
    );
    expect(storage).toMatchObject({
      data: { pool: "coded.data", size: 3, data_shards: 2 },
      tolerates: { hosts: 1 },
    });
    const script =
      "echo shards | rbd import --no-progress - coded/disk; rbd export --no-progress coded/disk - | head -1; rados -p coded.data ls";
    expect(await lab.run("n1", ["sh", "-ec", script])).toMatch(/^shards$.*^rbd_data\./ms);
    await cluster.run("n1", "pool", "remove", "coded", "--yes-i-really-mean-it");
    expect(await cluster.run("n1", "pool", "list")).not.toContain("coded");
  });

  it("restricts the pools to the class of their disks without moving data, and lifts the restriction", async () => {
    const { cluster } = shared;
    const [deviceClass = ""] = await cluster.cephJson<string[]>("n1", "osd", "crush", "class", "ls");
    const placement = async (): Promise<unknown> => {
      const map = await cluster.cephJson<{ up: number[] }>("n1", "osd", "map", "data", "before");
      return map.up;
    };
    const before = await placement();
    await cluster.run("n1", "pool", "set-class", "--default", "--class", deviceClass);
    expect(await shared.json("n1", "pool", "list")).toMatchObject([
      { class: deviceClass },
      { class: deviceClass },
    ]);
    expect(await placement()).toEqual(before);
    // Each of the three OSDs has a replica of everything, so this moves no data either.
    await cluster.run("n1", "pool", "set-class", "--default", "--class", "any");
    expect(await cluster.run("n1", "pool", "list")).not.toContain("CLASS");
  });
}
