// The shortest path from MicroCeph to this product. test/long/adopt.test.ts covers three hosts, crashes and the way back.
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "./support/cluster.ts";
import { Lab } from "./support/lab.ts";
import { labSuite } from "./support/lab-suite.ts";

const script = join(import.meta.dirname, "fixtures/microceph-by-hand.sh");
const snap = "/var/lib/microceph/snap";

labSuite("one host with a Ceph in MicroCeph's layout", () => {
  let lab: Lab;
  const byHand = (line: string): Promise<string> =>
    lab.run("n1", ["sh", script, snap, ...line.split(" ")], minutes(1));

  beforeAll(async () => {
    lab = await Lab.up("adopt-host", { nodes: 1 });
  });
  afterAll(() => lab?.down());

  // Gate: adopt, move-in
  it("is adopted, moved in and taken over, and has its data after MicroCeph is removed", async () => {
    const cluster = new LabCluster(lab);
    const fsid = randomUUID();
    const { ip } = await lab.node("n1");
    const newKey = async (): Promise<string> => (await byHand("ceph-authtool --gen-print-key")).trim();
    const [adminKey, monitorKey] = await Promise.all([newKey(), newKey()]);
    await byHand(`conf ${fsid} ${ip} ${adminKey} ${monitorKey}`);
    await byHand(`mon --fsid ${fsid} --addv n1 [v2:${ip}:3300,v1:${ip}:6789]`);
    await byHand("ceph config set global mon_allow_pool_size_one true");
    await Promise.all([byHand("mgr"), byHand("osd 1")]);
    await byHand("ceph osd pool create data 8 --size 1 --autoscale-mode off --yes-i-really-mean-it");
    await byHand("rados -p data put kept /etc/os-release");

    const adopt = ["microceph", "cluster", "adopt", "-", "--fsid", fsid, "--mon-hosts", ip];
    await lab.run("n1", adopt, { ...minutes(1), input: adminKey });
    expect((await cluster.cli("n1", "cluster", "take-over", "--yes")).stderr).toContain("[CEPH_NOT_OURS]");
    const moveIn = (...args: string[]) => cluster.run("n1", "cluster", "move-in", "--from", snap, ...args);
    await moveIn("osd.1", "--force");
    for (const type of ["mgr", "mon"]) {
      await byHand(`stop ${type} n1`);
      await moveIn(`${type}.n1`, "--force");
    }
    await lab.waitFor(
      "nothing to block the take-over",
      async (note) => {
        const plan = await cluster.run("n1", "cluster", "take-over", "--dry-run");
        note(plan);
        return !plan.includes("Blocked because");
      },
      minutes(1),
    );
    await cluster.run("n1", "cluster", "take-over", "--yes");

    await lab.run("n1", ["rm", "-r", snap]);
    await lab.kill("n1", "all");
    await lab.start("n1");
    expect(await cluster.object("n1", "data", "kept")).toBe(await lab.run("n1", ["cat", "/etc/os-release"]));
  });
});
