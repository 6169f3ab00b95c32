// Ordinary operations must not end in a crash warning.
import { afterAll, beforeAll, expect, it } from "vitest";
import { type LabCluster, minutes } from "../lab/support/cluster.ts";
import { healthyTrio } from "../lab/support/healthy-trio.ts";
import type { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";

labSuite("crash dumps", () => {
  let lab: Lab;
  let cluster: LabCluster;

  const dumpsOn = async (node: string): Promise<string[]> => {
    const listing = await lab.run(node, ["ls", "/var/lib/microceph/data/crash"]);
    return listing.split("\n").filter((name) => /^\d{4}-/.test(name));
  };
  const reports = async (command: "ls" | "ls-new"): Promise<string[]> =>
    (await cluster.cephJson<{ crash_id: string }[]>("n2", "crash", command)).map(({ crash_id }) => crash_id);

  beforeAll(async () => {
    ({ lab, cluster } = await healthyTrio("crash-dumps"));
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("are not written when Prometheus's exporter collects its metrics", async () => {
    await cluster.run("n1", "enable", "prometheus");
    const manager = await lab.waitFor(
      "the exporter's first metrics",
      async () => {
        const { active_name } = await cluster.cephJson<{ active_name: string }>("n1", "mgr", "stat");
        if (active_name === "") return undefined;
        const url = `http://${(await lab.node(active_name)).ip}:9283/metrics`;
        const { stdout } = await lab.exec("n1", ["curl", "-s", url]);
        return stdout.includes("ceph_health_status") ? active_name : undefined;
      },
      { ...minutes(1.5), everyMs: 2000 },
    );
    // The dumps themselves are deleted within seconds, but the manager also logs each exception.
    const log = await lab.run(manager, ["ceph-conf", "--name", `mgr.${manager}`, "--lookup", "log_file"]);
    const found = await lab.exec(manager, ["grep", "NotImplementedError", log.trim()]);
    expect(found).toMatchObject({ exitCode: 1, stdout: "" });
  });

  it("raise no warning if a monitor aborts because the cluster removes it", async ({ annotate }) => {
    await lab.kill("n1", "all");
    const presence = async (): Promise<string | undefined> =>
      (await lab.mesh("n2")).members.find(({ name }) => name === "n1")?.presence;
    await expect.poll(presence, { timeout: 60_000, interval: 1000 }).toBe("failed");
    await cluster.run("n2", "cluster", "remove", "n1", "--dead");
    // Two members need only one monitor. Ceph 20's second monitor often aborts when it is removed.
    const monitors = async (): Promise<string[]> =>
      (await cluster.cephJson<{ quorum_names: string[] }>("n2", "quorum_status")).quorum_names;
    await expect.poll(monitors, { timeout: 60_000, interval: 1000 }).toHaveLength(1);
    const dumps = [...(await dumpsOn("n2")), ...(await dumpsOn("n3"))];
    await annotate(`The monitors wrote ${dumps.length} dumps.`);
    await expect
      .poll(() => reports("ls"), { timeout: 90_000, interval: 2000 })
      .toEqual(expect.arrayContaining(dumps));
    expect(await reports("ls-new")).toEqual([]);
  });
});
