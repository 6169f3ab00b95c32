import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { ModuleReport } from "#features/cluster/mgr-modules/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { configWithDashboard } from "#test/lab/support/dashboard.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("`enable prometheus`", () => {
  it("exports the daemons' counters, unless the owner has excluded them", async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), "counters-"));
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDashboard(folder.path);
    const lab = await Lab.up("counters", { nodes: 1 });
    onTestFinished(() => lab.down());
    const cluster = new LabCluster(lab);
    await cluster.bootstrappedWithDisks(["n1"]);
    const enable = (): Promise<string> => cluster.run("n1", "enable", "prometheus", "--format", "json");
    const { urls } = JSON.parse(await enable()) as ModuleReport;
    await expect
      .poll(() => lab.run("n1", ["curl", "-sS", ...urls]), { timeout: minutes(1).deadlineMs, interval: 2000 })
      .toMatch(/^ceph_osd_stat_bytes\{/m);

    const option = ["mgr", "mgr/prometheus/exclude_perf_counters"];
    await cluster.ceph("n1", "config", "set", ...option, "true");
    await enable();
    expect((await cluster.ceph("n1", "config", "get", ...option)).trim()).toBe("true");
  });
});
