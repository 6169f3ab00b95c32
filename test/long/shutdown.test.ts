// `cluster shutdown` on hosts without systemd, where it stops Ceph and leaves the power to the operator.
// test/package/three-machines.test.ts covers hosts that power off.
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const trio = ["n1", "n2", "n3"];
const text = "what must not be lost";
const patiently = { timeout: minutes(3).deadlineMs, interval: 500 };

labSuite("a shutdown of the whole cluster", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const hasNoout = async (): Promise<boolean> =>
    (await cluster.cephJson<{ flags: string }>("n2", "osd", "dump")).flags.includes("noout");
  const conditions = async (node: string): Promise<string> =>
    (await lab.cephStatus(node)).conditions.map(({ code, text }) => `${code} ${text}`).join("\n");
  const inMaintenance = async (): Promise<string[]> =>
    (await lab.mesh("n2")).members.filter(({ maintenance }) => maintenance).map(({ name }) => name);
  const running = (): string[] => trio.flatMap((node) => [...cluster.daemons(node).keys()]);

  beforeAll(async () => {
    lab = await Lab.up("shutdown", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.holding(trio, text);
    await cluster.run("n1", "fs", "create", "files");
    await cluster.run("n1", "enable", "rgw", "--target", "n2");
    await cluster.healthy("n1");
  });
  afterEach(({ task }) => {
    if (task.result?.state === "fail") process.stderr.write(`${lab.logs()}\n`);
  });
  afterAll(() => lab?.down());

  it("changes nothing without --yes", async () => {
    const before = running();
    const refused = await cluster.cli("n1", "cluster", "shutdown");
    expect(refused.stdout).toContain("These members would shut down: n1, n2, n3.");
    expect(refused.stderr).toContain("[CONSENT_NEEDED]");
    await cluster.run("n1", "cluster", "shutdown", "--continue");
    expect(running()).toEqual(before);
  });

  it("stops each kind of daemon on all hosts before the next kind", async () => {
    const order = ["mgr", "mds", "osd", "mon"];
    const counts = (): number[] => {
      const names = running();
      return order.map((type) => names.filter((name) => name.startsWith(type)).length);
    };
    const before = counts();
    const violations = new Set<string>();
    const sampler = setInterval(() => {
      // The later kinds are counted first, so that a slow scan cannot invent a violation.
      const [later, earlier] = [counts(), counts()];
      for (let next = 1; next < order.length; next += 1) {
        if (later[next] !== before[next] && earlier[next - 1] !== 0)
          violations.add(`${order[next]} was early`);
      }
    }, 250);
    const output = await cluster
      .run("n3", "cluster", "shutdown", "--yes")
      .finally(() => clearInterval(sampler));
    expect(output).toContain("which you can now power off: n1, n2, n3.");
    expect([...violations]).toEqual([]);
    expect(running()).toEqual([]);
    expect(lab.processes("n2").filter(({ args }) => args[0]?.endsWith("radosgw"))).toEqual([]);
    expect(await conditions("n1")).toMatch(/CLUSTER_SHUT_DOWN .* on n1, n2, n3\./);
  });

  it("keeps noout until the last host has returned, and reports only that the cluster is starting", async () => {
    await Promise.all(trio.map((node) => lab.kill(node, "all")));
    const started: string[] = [];
    const reported = new Map<string, Incident>();
    const incidents = async (node: string): Promise<Incident[]> => {
      const list = (await lab.get(node, "/1.0/incidents")) as Incident[];
      for (const one of list) reported.set(`${one.code} planned=${one.planned}`, one);
      return list;
    };
    const start = async (node: string): Promise<void> => {
      await lab.start(node);
      started.push(node);
    };
    const sampler = setInterval(() => void Promise.allSettled(started.map(incidents)), 1_000);
    onTestFinished(() => clearInterval(sampler));
    await start("n3");
    await start("n2");
    await expect.poll(() => conditions("n2"), patiently).toMatch(/CLUSTER_STARTING .*: n1\./);
    expect(await hasNoout()).toBe(true);
    await start("n1");
    await cluster.waitForCeph(
      "n2",
      "noout to be cleared",
      async (query) => !(await query<{ flags: string }>("osd", "dump")).flags.includes("noout"),
      { ...minutes(3), everyMs: 500 },
    );
    await cluster.healthy("n1");
    // A busy host stays marked as overloaded for minutes, and keeps the notice for that long.
    const awaited = async (): Promise<Incident[]> =>
      (await Promise.all(trio.map(incidents)))
        .flat()
        .filter(({ symptoms }) => symptoms.join() !== "EVENT_LOOP_SLOW");
    await expect.poll(awaited, { ...patiently, timeout: 90_000 }).toEqual([]);
    expect(Object.fromEntries(reported)).toEqual({
      "CLUSTER_STARTING planned=true": expect.objectContaining({
        automatic: expect.stringContaining("Started so far"),
      }),
    });
    expect(await inMaintenance()).toEqual([]);
    expect(await cluster.object("n1", "data", "kept")).toBe(text);
  });

  it("can be cancelled, and keeps the operator's own noout and maintenance", async () => {
    await cluster.ceph("n1", "osd", "set", "noout");
    await cluster.run("n1", "cluster", "maintenance", "enter", "n3", "--set-noout=false", "--ignore-check");
    await cluster.run("n1", "cluster", "shutdown", "--yes", "--keep-power");
    expect((await conditions("n2")).match(/IN_MAINTENANCE \w+/g)).toEqual(["IN_MAINTENANCE n3"]);
    await cluster.run("n2", "cluster", "shutdown", "--cancel");
    await expect.poll(() => conditions("n2"), patiently).not.toMatch(/CLUSTER_S/);
    expect(await inMaintenance()).toEqual(["n3"]);
    expect(await hasNoout()).toBe(true);
    expect(await cluster.object("n1", "data", "kept")).toBe(text);
    await cluster.run("n1", "cluster", "maintenance", "exit", "n3");
    await cluster.ceph("n1", "osd", "unset", "noout");
  });

  it("does not shut down again after the power failed in the middle of a shutdown", async () => {
    const interrupted = cluster.cli("n1", "cluster", "shutdown", "--yes");
    await expect.poll(running, { ...patiently, interval: 50 }).not.toContain("mgr.n2");
    await Promise.all(trio.map((node) => lab.kill(node, "all")));
    await interrupted.catch(() => undefined);
    await Promise.all(trio.map((node) => lab.start(node)));
    await cluster.healthy("n1");
    const jobs = (await lab.get("n1", "/1.0/jobs")) as Job[];
    const errors = jobs.filter(({ kind }) => kind === "cluster.shutdown").map(({ error }) => error?.code);
    expect(errors).toContain("CANCELLED");
    expect(await hasNoout()).toBe(false);
  });
});
