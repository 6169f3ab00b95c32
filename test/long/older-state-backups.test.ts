// Each released version backs up its cluster's configuration. The host then loses everything except its disks, and the
// current version restores the cluster.
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { cephOf, type ReleasedCommit, releasedCommits, useVersion } from "#test/lab/support/released.ts";

for (const commit of releasedCommits)
  rootSuite(`a configuration backup of the release ${commit}`, "block devices", () => restoreTests(commit));

function restoreTests(commit: ReleasedCommit): void {
  let lab: Lab;
  let host: BackupHost;
  let directory: string;

  const untilSuccess = (description: string, script: string): Promise<boolean> =>
    lab.waitFor(description, () => host.sh(script).then(() => true), { ...minutes(3), everyMs: 1000 });

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "microceph-state-backup-"));
    await run("sh", [join(checkout, "scripts/lab/tree.sh"), cephOf[commit]], { deadlineMs: 400_000 });
    useVersion(commit);
    lab = await Lab.up("old-state", { nodes: 1, ceph: cephOf[commit] });
    host = new BackupHost(lab, "n1");
    const disks = await lab.disk("n1", "1G", 3);
    // b3edead answers before it has found Ceph's programs, and refuses to bootstrap until then.
    await untilSuccess("the bootstrap", "microceph cluster bootstrap");
    await host.sh(`cd ${directory}
      microceph disk add ${disks.join(" ")}; microceph pool create data --pg-num 4
      head -c 5M /dev/urandom >written; rados -p data put kept written
      ceph auth get-or-create client.laptop mon 'allow r' osd 'allow r pool=data' >keyring
      ceph config set osd osd_max_trimming_pgs 3; ceph config-key set owner/note kept
      microceph mesh setting set grace.service 77
      microceph cluster backup ${directory}/cluster.backup`);
  });
  afterAll(async () => {
    useVersion("current");
    await lab?.down();
    await rm(directory, { recursive: true, force: true });
  });

  it("restores the cluster with its data, keys and settings on a reinstalled host", async () => {
    const before = await lab.mesh("n1");
    await lab.kill("n1", "all");
    const { state } = lab.hosts.node("n1").files;
    for (const name of await readdir(state)) await rm(join(state, name), { recursive: true });
    useVersion("current");
    await lab.start("n1");

    await host.sh(`microceph cluster restore ${directory}/cluster.backup`);
    expect((await lab.mesh("n1")).cluster?.id).toBe(before.cluster?.id);
    await untilSuccess("the restored member to list disks", "microceph disk list");
    await host.sh("microceph disk adopt --without-monitors");
    await lab.waitFor(
      "the former member to count as failed",
      async () => (await lab.mesh("n1")).members.some(({ presence }) => presence === "failed"),
      minutes(2),
    );
    const recover = "microceph cluster recover --monitors-from-osds";
    await untilSuccess("the monitor to count as lost", `${recover} --dry-run | grep 'build one monitor'`);
    await host.sh(`${recover} --yes-i-really-mean-it; microceph cluster remove ${before.self.id} --dead`);

    await host.sh(`cd ${directory}
      rados --id laptop --keyring keyring -p data get kept restored; cmp written restored`);
    expect((await host.sh("ceph config get osd osd_max_trimming_pgs")).trim()).toBe("3");
    expect((await host.sh("ceph config-key get owner/note")).trim()).toBe("kept");
    expect(await host.sh("microceph mesh setting list")).toMatch(/grace\.service\W+77\b/);
    await new LabCluster(lab).settled("n1");
  });
}
