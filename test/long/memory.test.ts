import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { NodeMemory } from "#features/cluster/memory/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { MemoryLimits } from "#test/lab/support/memory-limits.ts";
import { targetInEffect, useCephsOsdTarget } from "#test/lab/support/memory-targets.ts";

const mib = 2 ** 20;
const gib = 2 ** 30;
const soon = { deadlineMs: 30_000 };

rootSuite("a host with 4 GiB of memory", "control groups", () => {
  let settings: Disposable;
  let lab: Lab;
  let cluster: LabCluster;
  let limits: MemoryLimits;

  beforeAll(async () => {
    settings = useCephsOsdTarget();
    lab = await Lab.up("memory", { nodes: 2, bare: true });
    cluster = new LabCluster(lab);
    limits = new MemoryLimits(lab);
    await limits.start("n1", 4 * gib);
    await cluster.run("n1", "cluster", "bootstrap");
    await limits.start("n2", null);
  });

  afterAll(async () => {
    await limits?.down();
    settings?.[Symbol.dispose]();
  });

  const memoryOf = async (node: string): Promise<NodeMemory["memory"]> =>
    ((await lab.get("n1", "/1.0/memory")) as NodeMemory[]).find((one) => one.node === node)?.memory ?? null;
  /** `memory reset` also makes the node read its limit and the operator's values now, instead of within a minute. */
  const reset = async (): Promise<NodeMemory["memory"]> =>
    (JSON.parse(await cluster.run("n1", "memory", "reset", "--format", "json")) as NodeMemory).memory;
  const gatewayPid = (node: string): number | undefined =>
    lab.processes(node).find(({ args }) => basename(args[0] ?? "") === "radosgw")?.pid;
  const scoreOf = (pid: number | undefined): number =>
    Number(readFileSync(`/proc/${pid}/oom_score_adj`, "utf8"));

  /** Waits until the daemons of n1 work with the targets that `microceph memory` shows, and returns the OSDs' target. */
  const targetsApplied = (daemons: number): Promise<number> =>
    lab.waitFor(
      "the daemons of n1 to work with their targets",
      async (note) => {
        const groups = (await memoryOf("n1"))?.daemons ?? [];
        const shown = (type: string): number | undefined =>
          groups.find((group) => group.type === type)?.bytes;
        const pairs = await Promise.all(
          (
            [
              ["osd", "1"],
              ["osd", "2"],
              ["mon", "n1"],
              ["mds", "n1"],
            ] as const
          ).map(async ([type, id]) => [shown(type), await targetInEffect(lab, "n1", type, id)]),
        );
        note({ groups, pairs });
        const count = groups.reduce((sum, group) => sum + group.count, 0);
        return count === daemons && pairs.every(([desired, actual]) => desired === actual) && shown("osd");
      },
      soon,
    );

  it("warns when disks are added, and lowers the targets without storing anything in Ceph", async () => {
    const added = await cluster.cli("n1", "disk", "add", "loop,1G,2");
    expect(added.exitCode, added.stderr).toBe(0);
    expect(added.stderr).toMatch(
      /Warning: with 2 OSDs, this node is short of memory.*The node does not have enough memory for another OSD/,
    );
    expect(await targetsApplied(5)).toBeLessThan(1100 * mib);
    expect(await memoryOf("n1")).toMatchObject({
      totalBytes: 4 * gib,
      limitedByCgroup: true,
      state: "tight",
    });
    expect(await cluster.ceph("n1", "config", "dump")).not.toMatch(/memory_(target|limit)/);
  });

  it("places a gateway on the host with free memory, and makes space for one that is named", async () => {
    await cluster.formed(["n1", "n2"], minutes(1));
    const before = await targetsApplied(5);
    await cluster.run("n1", "enable", "rgw", "--count", "1");
    expect([gatewayPid("n1") !== undefined, gatewayPid("n2") !== undefined]).toEqual([false, true]);
    await cluster.run("n1", "enable", "rgw", "--count", "1", "--target", "n1");
    expect(await targetsApplied(6)).toBeLessThan(before);
    expect(await cluster.run("n1", "memory")).toMatch(
      /n1 +4\.00 GiB \(cgroup\) +3\.60 GiB \(automatic\).* tight/,
    );
  });

  it("yields to a value that the operator sets at any level", async () => {
    const budgeted = await targetsApplied(6);
    const [deviceClass] = await cluster.cephJson<string[]>("n1", "osd", "crush", "class", "ls");
    const osdHas = (bytes: number): Promise<unknown> =>
      lab.waitFor(
        `osd.1 to aim at ${bytes}`,
        async () => (await targetInEffect(lab, "n1", "osd", "1")) === bytes,
        soon,
      );
    for (const section of ["global", "osd", "osd/host:n1", `osd/class:${deviceClass}`, "osd.1"]) {
      await cluster.ceph("n1", "config", "set", section, "osd_memory_target", String(1200 * mib));
      await osdHas(1200 * mib);
      expect((await reset())?.daemons, section).toContainEqual(
        expect.objectContaining({ type: "osd", bytes: 1200 * mib, source: "operator" }),
      );
      await cluster.ceph("n1", "config", "rm", section, "osd_memory_target");
      await osdHas(budgeted);
      await reset();
    }
  });

  it("keeps a budget across restarts of an OSD and of microcephd, and refuses an impossible one", async () => {
    const tooLarge = await cluster.cli("n2", "memory", "set", "6G", "--target", "n1");
    expect(tooLarge.stderr).toContain("microceph memory set 4096M --target n1");
    const tooSmall = await cluster.cli("n1", "memory", "set", "2G");
    expect([tooLarge.exitCode, tooSmall.exitCode]).toEqual([4, 4]);

    limits.setLimit("n1", 12 * gib);
    expect(await reset()).toMatchObject({ totalBytes: 12 * gib, state: "ok" });
    expect(await targetsApplied(6)).toBeGreaterThan(2 * gib);
    await cluster.run("n2", "memory", "set", "6G", "--target", "n1");
    const budgeted = await targetsApplied(6);
    expect(budgeted).toBeLessThan(2 * gib);

    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await cluster.formed(["n1", "n2"], minutes(1));
    const killed = cluster.daemons("n1").get("osd.1");
    if (killed === undefined) throw new Error("osd.1 does not run");
    process.kill(killed, "SIGKILL");
    await lab.waitFor(
      "osd.1 to restart",
      async () => (cluster.daemons("n1").get("osd.1") ?? killed) !== killed,
      soon,
    );
    expect(await targetsApplied(6)).toBe(budgeted);
    limits.setLimit("n1", 4 * gib);
    await reset();
  });

  it("loses its gateway first when memory runs out", async () => {
    const daemons = cluster.daemons("n1");
    const gateway = gatewayPid("n1");
    const monitorScore = scoreOf(daemons.get("mon.n1"));
    expect(scoreOf(gateway)).toBeGreaterThan(monitorScore);
    expect(limits.oomKills("n1")).toBe(0);
    const script = join(import.meta.dirname, "../lab/fixtures/use-memory.py");
    const output = await lab.run("n1", ["python3", "-B", script, String(4 * gib)], minutes(2));
    expect(limits.oomKills("n1"), output).toBeGreaterThan(0);
    expect(cluster.daemons("n1").get("mon.n1")).toBe(daemons.get("mon.n1"));
    await lab.waitFor(
      "a new gateway with a raised score",
      async (note) => {
        const pid = gatewayPid("n1");
        note({ output, gateway, pid, score: scoreOf(pid) });
        return pid !== gateway && scoreOf(pid) > monitorScore;
      },
      soon,
    );
  });

  it("gives the memory of a removed gateway back, and advises more memory", async () => {
    const before = await targetsApplied(6);
    await cluster.run("n1", "disable", "rgw", "--all");
    expect(await targetsApplied(5)).toBeGreaterThan(before);
    expect(await cluster.run("n2", "advise")).toMatch(/n1\s+can\s+give\s+the\s+OSDs\s+only\s+small\s+caches/);
  });

  it("warns that a third OSD overcommits the host", async () => {
    const added = await cluster.cli("n1", "disk", "add", "loop,1G,1");
    expect(added.stderr).toContain("Warning: with 3 OSDs, this node is overcommitted");
    expect(await targetsApplied(6)).toBe(896 * mib);
  });
});
