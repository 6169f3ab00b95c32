import { expect, it } from "vitest";
import type { ImageRow } from "#features/access/images/contract.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("lists an image with its use, enlarges it, and deletes it with its snapshot", async () => {
    const { cluster, lab } = shared;
    const name = "data/Zoë's Disk";
    const listed = async (): Promise<ImageRow[]> =>
      (await shared.json<ImageRow[]>("n2", "image", "list")).filter((one) => one.name === name);
    const script = 'head -c 4M /dev/urandom | rbd import --no-progress - "$0"; rbd snap create "$0@one"';
    await lab.run("n1", ["sh", "-ec", script, name]);
    await cluster.run("n2", "image", "grow", name, "--size", "16M");
    expect(await listed()).toMatchObject([{ bytes: 16 * 2 ** 20, used_bytes: 4 * 2 ** 20 }]);
    expect(await cluster.run("n2", "image", "remove", name, "--yes-i-really-mean-it")).toContain(
      "1 snapshot",
    );
    expect(await listed()).toEqual([]);
  });
}
