import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("a monitor that keeps probing", () => {
  let lab: Lab;
  const ask = (...words: string[]) => lab.run("n2", ["ceph", "daemon", "mon.n2", ...words]);
  const state = () => ask("mon_status").then((text) => JSON.parse(text).state, String);

  beforeAll(async () => {
    lab = await Lab.up("monitor-stuck", { nodes: 3 });
    await new LabCluster(lab).seated("n1", 3, minutes(3));
  });
  afterAll(() => lab?.down());

  it("is restarted, and rejoins the quorum", async () => {
    // The setting lasts as long as the process.
    await ask("config", "set", "ms_blackhole_mon", "true");
    await expect.poll(state, { timeout: 90_000, interval: 1000 }).toBe("probing");
    await expect.poll(state, { timeout: 150_000, interval: 1000 }).toMatch(/^(peon|leader)$/);
    expect(await new LabCluster(lab).monitors("n1")).toEqual(trio);
  });
});
