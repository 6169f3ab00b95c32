// Every kind of service is probed through its own protocol. The tests run in order.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { ConditionReport } from "#api/contract/health.ts";
import { processesOf } from "#scripts/lab/processes.ts";
import { enableManagerModules, enableServices } from "#test/lab/support/all-services.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { configWithDashboard } from "#test/lab/support/dashboard.ts";
import { healthyTrio } from "#test/lab/support/healthy-trio.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const binaries = {
  rgw: "radosgw",
  nfs: "ganesha.nfsd",
  "rbd-mirror": "rbd-mirror",
  "cephfs-mirror": "cephfs-mirror",
  ingress: "haproxy",
};

labSuite("probes of the services", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let vip: string;
  let folder: string;

  const allFailures = async (): Promise<ConditionReport[]> =>
    (await lab.cephStatus("n1")).conditions.filter(({ code }) => code === "SERVICE_NOT_ANSWERING");
  const failures = async (): Promise<ConditionReport[]> =>
    (await allFailures()).filter(({ subject }) => subject?.service !== "dashboard");
  const failing = async (): Promise<string[]> =>
    (await failures()).map(({ subject }) => `${subject?.service} ${subject?.node}`).sort();
  const poll = (count: number) =>
    expect.poll(failing, { timeout: minutes(count).deadlineMs, interval: 1000 });
  const pidsOf = (binary: string): number[] =>
    processesOf(lab.hosts.node("n2").holder).flatMap(({ pid, args }) =>
      args[0]?.endsWith(binary) ? pid : [],
    );

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "microceph-probes-"));
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDashboard(folder);
    ({ lab, cluster } = await healthyTrio("probes"));
    vip = await enableServices(cluster, "n2");
    await enableManagerModules(cluster);
    // A manager module has two minutes to start, which pass during the first tests.
    await cluster.ceph("n1", "mgr", "module", "disable", "dashboard");
  });
  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await rm(folder, { recursive: true, force: true });
  });

  it("report a virtual IP that does not answer, and restart nothing for it", async () => {
    const pids = pidsOf("haproxy");
    await lab.run("n2", ["ip", "rule", "add", "pref", "0", "to", vip, "prohibit"]);
    await lab.run("n2", ["sh", "-ec", "ip rule del pref 0 table local; ip rule add pref 1 table local"]);
    await poll(2.5).toEqual(["ingress n2"]);
    expect((await failures())[0]?.text).toContain(`gets no answer from the virtual IP ${vip}`);
    expect((await lab.cephStatus("n1")).health?.status).toBe("HEALTH_WARN");
    await lab.run("n2", ["ip", "rule", "del", "pref", "0", "to", vip, "prohibit"]);
    await poll(1).toEqual([]);
    expect(pidsOf("haproxy")).toEqual(pids);
  });

  it("report every daemon that hangs, and restart it", async () => {
    const frozen = Object.values(binaries).flatMap(pidsOf);
    for (const pid of frozen) process.kill(pid, "SIGSTOP");
    await poll(1.25).toEqual(
      Object.keys(binaries)
        .map((service) => `${service} n2`)
        .sort(),
    );
    const { nodes } = (await lab.get("n3", "/1.0/services/rgw")) as { nodes: { state: string }[] };
    expect(nodes.map(({ state }) => state)).toEqual(["waiting"]);
    const doctor = await cluster.cli("n1", "doctor");
    expect(doctor.stdout).toContain("All S3 buckets are offline.");

    await poll(4).toEqual([]);
    expect(
      Object.values(binaries)
        .flatMap(pidsOf)
        .filter((pid) => frozen.includes(pid)),
    ).toEqual([]);
    await lab.waitFor(
      "S3 at the virtual IP",
      () => lab.run("n1", ["curl", "-sSf", `http://${vip}/`]),
      minutes(1),
    );
  });

  it("report a dashboard that does not answer, and no other service", async () => {
    const texts = expect.poll(async () => (await allFailures()).map(({ text }) => text), {
      timeout: 120_000,
      interval: 1000,
    });
    await texts.toEqual([
      expect.stringMatching(/^the dashboard module on n\d refuses connections on port 8443/),
    ]);
    await cluster.ceph("n1", "mgr", "module", "enable", "dashboard");
    await expect.poll(allFailures, { timeout: 60_000, interval: 1000 }).toEqual([]);
  });
});
