// A Ceph that is made by hand in MicroCeph's layout is adopted.
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "../lab/support/cluster.ts";
import { trio } from "../lab/support/healthy-trio.ts";
import { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";

const script = join(import.meta.dirname, "../lab/fixtures/microceph-by-hand.sh");
const root = "/var/lib/microceph/snap";
const fsid = randomUUID();

labSuite("a Ceph that somebody else made", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let monHosts: string;
  let adminKey: string;
  let monKey: string;
  let before: unknown;

  const byHand = (node: string, ...args: string[]) =>
    lab.run(node, ["sh", script, root, ...args], minutes(1));
  const ceph = (words: string) => byHand("n1", "ceph", ...words.split(" "));
  const adopt = (id: string, input: string) =>
    lab.exec("n1", ["microceph", "cluster", "adopt", "-", "--fsid", id, "--mon-hosts", monHosts], {
      ...minutes(1),
      input,
    });
  const maps = () =>
    Promise.all(["mon dump", "osd crush dump", "auth ls", "config dump", "osd pool get data all"].map(ceph));

  beforeAll(async () => {
    lab = await Lab.up("adopt", { nodes: 3, expect: 9 });
    cluster = new LabCluster(lab);
    const hosts = (await lab.status()).nodes.slice(0, 2);
    monHosts = hosts.map(({ ip }) => ip).join();
    const newKey = async () => (await lab.run("n1", ["ceph-authtool", "--gen-print-key"])).trim();
    [adminKey, monKey] = await Promise.all([newKey(), newKey()]);
    for (const node of trio) await byHand(node, "conf", fsid, monHosts, adminKey, monKey);
    const map = hosts.flatMap(({ name, ip }) => ["--addv", name, `[v2:${ip}:3300,v1:${ip}:6789]`]);
    await Promise.all(hosts.map(({ name }) => byHand(name, "mon", "--fsid", fsid, ...map)));
    await Promise.all([
      byHand("n1", "mgr"),
      byHand("n1", "mds"),
      byHand("n1", "osd", "1"),
      byHand("n2", "osd", "2"),
      lab.disk("n3", "1G").then((disks) => byHand("n3", "osd", "3", ...disks)),
    ]);
    await lab.waitFor("three OSDs", async () => (await ceph("osd stat")).includes("3 up"), minutes(1));
    // Our planner would take a host without a zone out of this rack.
    await ceph("osd crush add-bucket az.east rack root=default");
    await ceph("osd crush move n1 rack=az.east");
    await ceph("osd pool create data 8 --autoscale-mode off");
    await ceph("osd pool application enable data test");
    before = await maps();
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("is not adopted under another fsid, or with another key", async () => {
    expect((await adopt(randomUUID(), adminKey)).stderr).toContain(`those of Ceph ${fsid}`);
    expect((await adopt(fsid, monKey)).stderr).toContain("[ADOPTION_REFUSED]");
    expect((await lab.mesh("n1")).self.state).toBe("fresh");
  });

  it("stays as it is while members with its daemons' names come", async () => {
    expect(await adopt(fsid, adminKey)).toMatchObject({ exitCode: 0, stderr: "" });
    await cluster.formed(trio);
    const voters = async () => (await lab.mesh("n1")).members.every(({ voter }) => voter);
    await lab.waitFor("three voters", voters, minutes(1));
    for (const command of ["cluster remove n2", "disk remove 1", "enable mgr", "enable mon"]) {
      expect((await cluster.cli("n1", ...command.split(" "))).stderr, command).toContain("[CEPH_NOT_OURS]");
    }
    expect(await maps()).toEqual(before);
    expect((await cluster.journal("n1")).filter(({ kind }) => kind.startsWith("ceph."))).toEqual([]);
  });

  it("gets and loses a monitor where one is named", async () => {
    await cluster.run("n3", "enable", "mon");
    await cluster.run("n3", "disable", "mon");
    expect(await cluster.monitors("n1")).toEqual(["n1", "n2"]);
    await cluster.run("n3", "enable", "mon");
    expect(await cluster.monitors("n1")).toEqual(trio);
  });
});
