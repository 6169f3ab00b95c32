import { expect, it } from "vitest";
import type { BenchReport } from "#features/monitoring/bench/contract.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("measures every disk, every link and a client, and leaves the pool as it was", async () => {
    const objects = async (): Promise<string[]> =>
      (await shared.cluster.rados("n1", ["-p", "data", "ls", "--all"])).split("\n").sort();
    const before = await objects();
    const { disks, links, client, bottlenecks, warnings } = await shared.json<BenchReport>(
      "n2",
      "bench",
      "--pool",
      "data",
    );
    expect(
      warnings.filter((warning) => !warning.includes("moving data")),
      warnings.join("\n"),
    ).toEqual([]);
    expect(disks.map(({ node }) => node)).toEqual(["n1", "n2", "n3"]);
    expect(links).toHaveLength(6);
    const figures = [...disks, ...links].flatMap(({ latencyMs, bytesPerSecond }) => [
      latencyMs,
      bytesPerSecond,
    ]);
    for (const figure of [
      ...figures,
      client?.latencyMs,
      client?.writeBytesPerSecond,
      client?.readBytesPerSecond,
    ]) {
      expect(figure).toBeGreaterThan(0);
    }
    expect(bottlenecks).not.toEqual([]);
    expect(await objects()).toEqual(before);
    await shared.verifyData("n3");
  });
}
