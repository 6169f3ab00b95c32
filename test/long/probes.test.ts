// Every kind of service is probed through its own protocol. The tests run in order.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { processesOf } from "../../scripts/lab/processes.ts";
import type { Condition } from "../../src/api/contract/health.ts";
import { type LabCluster, minutes } from "../lab/support/cluster.ts";
import { configWithDashboard } from "../lab/support/dashboard.ts";
import { healthyTrio } from "../lab/support/healthy-trio.ts";
import type { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";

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

  const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
  const failures = async (): Promise<Condition[]> => {
    const { conditions } = (await lab.get("n1", "/1.0/health")) as { conditions: Condition[] };
    return conditions.filter(({ code }) => code === "SERVICE_NOT_ANSWERING");
  };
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
    vip = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100");
    await run("fs create files");
    await run("nfs export create /shared --fs files");
    await run("enable prometheus");
    await run("enable dashboard");
    await Promise.all(
      [
        "enable rgw --target n2 --port 8080",
        "enable nfs --cluster-id share --target n2",
        "enable rbd-mirror --target n2",
        "enable cephfs-mirror --target n2",
        `enable ingress --vip ${vip}/24 --target n2`,
      ].map(run),
    );
  });
  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await rm(folder, { recursive: true, force: true });
  });

  it("report a dashboard and a virtual IP that do not answer, and no other service", async () => {
    // The dashboard has two minutes to start. By then every other service would have been reported if its probe failed.
    await cluster.ceph("n1", "mgr", "module", "disable", "dashboard");
    await poll(4).toEqual([expect.stringMatching(/^dashboard /)]);
    expect((await failures())[0]?.text).toMatch(
      /^the dashboard module on n\d refuses connections on port 8443/,
    );
    await cluster.ceph("n1", "mgr", "module", "enable", "dashboard");

    const pids = pidsOf("haproxy");
    await lab.run("n2", ["ip", "rule", "add", "pref", "0", "to", vip, "prohibit"]);
    await lab.run("n2", ["sh", "-ec", "ip rule del pref 0 table local; ip rule add pref 1 table local"]);
    await poll(2).toEqual(["ingress n2"]);
    expect((await failures())[0]?.text).toContain(`gets no answer from the virtual IP ${vip}`);
    await lab.run("n2", ["ip", "rule", "del", "pref", "0", "to", vip, "prohibit"]);
    await poll(1).toEqual([]);
    expect(pidsOf("haproxy")).toEqual(pids);
  });

  it("report every daemon that hangs, and restart it", async () => {
    const frozen = Object.values(binaries).flatMap(pidsOf);
    for (const pid of frozen) process.kill(pid, "SIGSTOP");
    await poll(1).toEqual(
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
});
