// A daemon that crashes is reported, but ordinary operations must not end in a crash warning.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { healthyTrio } from "#test/lab/support/healthy-trio.ts";
import { LabIncidents } from "#test/lab/support/incidents.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { withAllStandbys } from "#test/lab/support/standbys.ts";

labSuite("crash dumps", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let directory = "";

  const dumpsOn = async (node: string): Promise<string[]> => {
    const listing = await lab.run(node, ["ls", "/var/lib/microceph/data/crash"]);
    return listing.split("\n").filter((name) => /^\d{4}-/.test(name));
  };
  const reports = async (command: "ls" | "ls-new"): Promise<string[]> =>
    (await cluster.cephJson<{ crash_id: string }[]>("n2", "crash", command)).map(({ crash_id }) => crash_id);

  beforeAll(async () => {
    // The lab normally leaves the exporter out.
    directory = await mkdtemp(join(tmpdir(), "microceph-crash-dumps-"));
    const config = await readFile(join(checkout, "scripts/lab/ceph-extra.conf"), "utf8");
    process.env.MICROCEPH_LAB_CEPH_CONFIG = join(directory, "ceph.conf");
    await writeFile(join(directory, "ceph.conf"), config.replace("prometheus,", ""));
    ({ lab, cluster } = await healthyTrio("crash-dumps"));
  });
  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await rm(directory, { recursive: true, force: true });
  });

  it("are not written when Prometheus's exporter collects its metrics", async () => {
    await cluster.run("n1", "enable", "prometheus");
    const manager = await cluster.waitForCeph(
      "n1",
      "the exporter's first metrics",
      async (query) => {
        const { active_name } = await query<{ active_name: string }>("mgr", "stat");
        if (active_name === "") return undefined;
        const url = `http://${(await lab.node(active_name)).ip}:9283/metrics`;
        const { stdout } = await lab.exec("n1", ["curl", "-s", url]);
        return stdout.includes("ceph_health_status") ? active_name : undefined;
      },
      { ...minutes(1.5), everyMs: 1000 },
    );
    // The dumps themselves are deleted within seconds, but the manager also logs each exception.
    const log = await lab.run(manager, ["ceph-conf", "--name", `mgr.${manager}`, "--lookup", "log_file"]);
    const found = await lab.exec(manager, ["grep", "NotImplementedError", log.trim()]);
    expect(found).toMatchObject({ exitCode: 1, stdout: "" });
  });

  it("of a metadata server become an incident, which its action ends", async () => {
    // A daemon that has only just started has no signal handler yet, and would write no dump.
    await withAllStandbys(cluster, "n1");
    const pid = await lab.waitFor("mds.n2", async () => cluster.daemons("n2").get("mds.n2"), minutes(1));
    process.kill(pid, "SIGABRT");
    const incidents = new LabIncidents(cluster);
    await incidents.follow("n1", await incidents.only("n1", "DAEMON_CRASHED", "mds.n2 on n2 has crashed"));
    await cluster.healthy("n1");
  });

  it("are missing for a daemon that keeps being killed, which is an incident all the same", async () => {
    let last: number | undefined;
    for (let kills = 0; kills < 3; kills += 1) {
      last = await lab.waitFor(
        "mds.n3 to run again",
        async () => {
          const pid = cluster.daemons("n3").get("mds.n3");
          return pid !== last && pid;
        },
        { ...minutes(1), everyMs: 1000 },
      );
      process.kill(last, "SIGKILL");
    }
    await new LabIncidents(cluster).only("n1", "DAEMON_KILLED", "mds.n3 on n3 keeps being killed");
  });

  it("raise no warning if a monitor aborts because the cluster removes it", async ({ annotate }) => {
    const allDumps = async (): Promise<string[]> => [...(await dumpsOn("n2")), ...(await dumpsOn("n3"))];
    const earlier = await allDumps();
    await lab.kill("n1", "all");
    const presence = async (): Promise<string | undefined> =>
      (await lab.mesh("n2")).members.find(({ name }) => name === "n1")?.presence;
    await expect.poll(presence, { timeout: 60_000, interval: 1000 }).toBe("failed");
    await cluster.run("n2", "cluster", "remove", "n1", "--dead");
    // Two members need only one monitor. Ceph 20's second monitor sometimes aborts when it is removed.
    const monitors = async (): Promise<string[]> =>
      (await cluster.cephJson<{ quorum_names: string[] }>("n2", "quorum_status")).quorum_names;
    await expect.poll(monitors, { timeout: 60_000, interval: 1000 }).toHaveLength(1);
    const dumps = (await allDumps()).filter((id) => !earlier.includes(id));
    await annotate(`The monitors wrote ${dumps.length} dumps.`);
    await expect
      .poll(() => reports("ls"), { timeout: 90_000, interval: 2000 })
      .toEqual(expect.arrayContaining(dumps));
    expect(await reports("ls-new")).toEqual([]);
  });
});
