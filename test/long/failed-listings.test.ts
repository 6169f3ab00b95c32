// A link to itself stands in for a directory that cannot be listed for a while. The tests run in order.
import { readdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { markReset } from "#node/node-reset.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { stateDirOf } from "#test/lab/support/stopped-member.ts";

labSuite("a directory of the only node that cannot be listed", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const at = (path: string): string => join(stateDirOf(lab, "n1"), path);

  async function whileUnlistable(path: string, work: () => Promise<void>): Promise<void> {
    renameSync(at(path), at(`${path}.hidden`));
    symlinkSync(basename(path), at(path));
    await work();
    rmSync(at(path));
    renameSync(at(`${path}.hidden`), at(path));
  }

  async function failedStart(): Promise<void> {
    const daemon = ["timeout", "90", "microcephd", "--state-dir", "/var/lib/microceph"];
    const { exitCode, stdout, stderr } = await lab.exec("n1", daemon, minutes(2));
    expect([exitCode, stdout + stderr]).toEqual([1, expect.stringContaining("ELOOP")]);
  }

  beforeAll(async () => {
    lab = await Lab.up("listings", { nodes: 1 });
    cluster = new LabCluster(lab);
    await cluster.bootstrappedWithDisks(["n1"]);
  });
  afterAll(() => lab?.down());

  it("is reported, and neither discards the voter's data nor stops Ceph", async () => {
    await lab.kill("n1", "all");
    await whileUnlistable("etcd/data/member/wal", async () => {
      await lab.start("n1");
      const isReported = async (): Promise<boolean> =>
        JSON.stringify(await lab.cephStatus("n1")).includes("ELOOP");
      await lab.waitFor("the status to name the error", isReported, minutes(1));
      const runsOsd = async (): Promise<boolean> =>
        cluster
          .daemons("n1")
          .keys()
          .some((name) => name.startsWith("osd."));
      await lab.waitFor("the OSD to start", runsOsd, minutes(2));
      await lab.kill("n1", "daemon");
    });
    await lab.start("n1");
    await lab.waitFor("a quorum", async () => (await lab.mesh("n1")).lease.quorum === "ok", minutes(1));
    expect(readdirSync(at("etcd")).filter((name) => name.startsWith("data"))).toEqual(["data"]);
  });

  it("does not let a reset pass as if the node had no OSD", async () => {
    await whileUnlistable("data/osd", async () => {
      const { stderr } = await cluster.cli("n1", "cluster", "reset");
      expect(stderr).toMatch(/ELOOP.*RESET_REFUSED/s);
    });
  });

  it("delays an accepted reset, which then keeps the OSD's data", async () => {
    await lab.kill("n1", "all");
    await markReset(at(""), { now: 0, shut: true });
    await whileUnlistable("data/osd", failedStart);
    await lab.start("n1");
    expect((await lab.mesh("n1")).self.state).toBe("fresh");
    const store = "/var/lib/microceph/kept/*/osd/ceph-*/block";
    expect(await lab.run("n1", ["sh", "-c", `head -c 22 ${store}`])).toBe("bluestore block device");
  });
});
