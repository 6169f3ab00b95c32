// The runtime of the packages on a Debian 13 host, whose own C library is too old for Ceph 20. The host starts with the
// distribution's Ceph 18 and moves over. test/package does the same with three machines and the real package.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import type { UpgradePlan } from "#features/lifecycle/upgrade/contract.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { isRootless } from "#scripts/lab/machine.ts";
import { labConfig } from "#scripts/lab/node-daemon.ts";
import { run } from "#scripts/lab/run.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite, rootSuite, rootTest } from "#test/lab/support/lab-suite.ts";
import { packagedDaemon } from "#test/lab/support/packaged-daemon.ts";

labSuite("the bundled Ceph runtime", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const test = (name: string, body: () => Promise<void>) => rootTest(name, "downloads for the runtime", body);
  const shell = (line: string): Promise<string> =>
    lab.run("n1", ["sh", "-ec", `PATH=/var/lib/microceph/runtime/bin:$PATH; ${line}`], minutes(3));
  const daemons = "pgrep -x 'ceph-(mon|mgr|osd|mds)|radosgw|ganesha.nfsd'";
  const origins = (): Promise<string> =>
    shell(`for pid in $(${daemons}); do readlink /proc/$pid/exe; done | cut -d / -f 2 | sort -u`);

  beforeAll(async () => {
    if (isRootless()) return;
    await run("sh", [join(checkout, "scripts/lab/tree.sh"), "18"], { deadlineMs: 590_000 });
    // The lab's usual settings disable the dashboard's module.
    const config = join(checkout, "dist/runtime-test.conf");
    writeFileSync(config, readFileSync(labConfig, "utf8").replace(",dashboard,", ","));
    process.env.MICROCEPH_LAB_CEPH_CONFIG = config;
    const setUp = async (): Promise<void> => {
      lab = await Lab.up("runtime", { nodes: 1, ceph: "18" });
      cluster = new LabCluster(lab);
      await shell(`microceph cluster bootstrap
        microceph disk add loop,1G,3
        microceph pool create data
        echo kept | rados -p data put object -`);
    };
    [process.env.MICROCEPH_LAB_DAEMON] = await Promise.all([packagedDaemon(), setUp()]);
  });
  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_DAEMON;
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
  });

  test("leaves a member on the distribution's Ceph, also after a power cut", async () => {
    await lab.kill("n1", "all");
    await lab.start("n1");
    await cluster.healthy("n1");
    expect(await origins()).toBe("usr\n");
    const { conditions } = await lab.cephStatus("n1");
    expect(conditions.find(({ code }) => code === "UPGRADE_PENDING")?.text).toContain(
      "keeps running Ceph 18",
    );
  });

  test("takes over when the upgrade is run", async () => {
    await shell("microceph cluster upgrade run");
    expect(await origins()).toBe("opt\n");
    expect(await shell("rados -p data get object -")).toBe("kept\n");
    const plan: UpgradePlan = JSON.parse(await shell("microceph cluster upgrade plan --format json"));
    expect(plan).toMatchObject({ steps: [], nodes: [{ ceph: expect.stringMatching(/^20\./) }] });
  });

  test("runs the gateways and the dashboard without a library of the host", async () => {
    await shell(`microceph enable rgw --port 8080
      microceph fs create files
      microceph enable nfs --cluster-id share
      microceph nfs export create /files --fs files --client '*'
      microceph enable dashboard`);
    expect(await shell("curl -fsS http://127.0.0.1:8080")).toContain("ListAllMyBucketsResult");
    const { dashboard } = JSON.parse(await shell("ceph mgr services"));
    expect(await shell(`curl -kfsSL --retry 30 --retry-delay 1 --retry-all-errors ${dashboard}`)).toContain(
      "<cd-root",
    );
    const libraries = await shell(
      `for pid in $(${daemons}); do grep -o '/.*\\.so.*' /proc/$pid/maps; done | sort -u`,
    );
    expect(libraries).toContain("libfsalceph.so");
    expect(libraries).toContain("libfsalceph-original.so");
    expect(libraries.split("\n").filter((path) => !/^$|^\/opt\/microceph\/|\/libnss_/.test(path))).toEqual(
      [],
    );
  });
});

rootSuite("the distribution's Ceph", "backup disks", () => {
  it("runs Python tasks", async () => {
    await run("sh", [join(checkout, "scripts/lab/tree.sh"), "--with-clients", "18"], minutes(8));
    const lab = await Lab.up("distro-tasks", { nodes: 1, ceph: "18" });
    onTestFinished(() => lab.down());
    const [disk = ""] = await lab.disk("n1", "1G");
    const script = `microceph cluster bootstrap
      microceph disk add loop,2G,1
      mount -t tmpfs mnt /mnt
      sh "$0" "$(dirname "$(command -v microcephd)")/../dist" ${disk}`;
    await lab.run(
      "n1",
      ["sh", "-ec", script, join(checkout, "test/lab/support/python-tasks.sh")],
      minutes(8),
    );
  });
});
