// Two members of the released version, of which n1 is upgraded on a host with 4 GiB of memory.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { NodeMemory } from "#features/cluster/memory/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { MemoryLimits } from "#test/lab/support/memory-limits.ts";
import { targetInEffect, useCephsOsdTarget } from "#test/lab/support/memory-targets.ts";
import { useVersion } from "#test/lab/support/released.ts";

const mib = 2 ** 20;
const gib = 2 ** 30;
const soon = { deadlineMs: 30_000 };
const nodes = ["n1", "n2"];

rootSuite("memory budgets next to a member of the released version", "control groups", () => {
  let settings: Disposable;
  let lab: Lab;
  let cluster: LabCluster;
  let limits: MemoryLimits;

  beforeAll(async () => {
    settings = useCephsOsdTarget();
    useVersion("d72783f");
    lab = await Lab.up("memory-mixed", { nodes: 2 });
    cluster = new LabCluster(lab);
    limits = new MemoryLimits(lab);
    await cluster.bootstrappedWithDisks(nodes);
    await cluster.settled("n1");
  });

  afterAll(async () => {
    useVersion("current");
    await limits?.down();
    settings?.[Symbol.dispose]();
  });

  const osdTarget = (node: string): Promise<number> => {
    const osd = [...cluster.daemons(node).keys()].find((name) => name.startsWith("osd.")) ?? "";
    return targetInEffect(lab, node, "osd", osd.slice("osd.".length));
  };

  it("lowers the upgraded member's targets, keeps the operator's value, and restarts no daemon", async () => {
    await cluster.ceph("n1", "config", "set", "mds", "mds_cache_memory_limit", String(300 * mib));
    const before = nodes.map((node) => cluster.daemons(node));
    expect(await osdTarget("n1")).toBe(4 * gib);

    await lab.kill("n1", "daemon");
    await limits.start("n1", 4 * gib);
    await cluster.formed(nodes, minutes(1));
    await lab.waitFor("a lower target on n1", async () => (await osdTarget("n1")) < 2 * gib, soon);
    expect(await targetInEffect(lab, "n1", "mds", "n1")).toBe(300 * mib);
    expect(await osdTarget("n2")).toBe(4 * gib);
    expect(nodes.map((node) => cluster.daemons(node))).toEqual(before);
    expect(await cluster.ceph("n1", "config", "dump")).not.toContain("memory_target");
  });

  it("shows the older member's memory as unknown, and sets no budget there", async () => {
    expect(await cluster.run("n1", "memory")).toMatch(/n2 +- +- +- +unknown/);
    const refused = await cluster.cli("n1", "memory", "set", "6G", "--target", "n2");
    expect(refused.stderr).toContain("runs an earlier version");
    expect(refused.exitCode).not.toBe(0);
    const listed = (await lab.get("n1", "/1.0/memory")) as NodeMemory[];
    expect(listed.map(({ configuredBytes }) => configuredBytes)).toEqual([null, null]);
  });

  it("lets the older member read the facts of a member that has a budget", async () => {
    await cluster.run("n1", "memory", "set", "3800M");
    await cluster.run("n1", "disk", "add", "loop,1G,1");
    await lab.waitFor(
      "n2 to list the new disk of n1",
      async () => ((await lab.get("n2", "/1.0/disks")) as unknown[]).length === 3,
      soon,
    );
  });
});
