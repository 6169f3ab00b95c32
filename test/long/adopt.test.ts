// A Ceph that is made by hand in MicroCeph's layout is adopted, moves in daemon by daemon, and is taken over.
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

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
  const written: { pool: string; run: string; count: number }[] = [];

  const byHand = (node: string, ...args: string[]) =>
    lab.run(node, ["sh", script, root, ...args], minutes(1));
  const ceph = (words: string) => byHand("n1", "ceph", ...words.split(" "));
  const moveIn = (node: string, ...args: string[]) =>
    cluster.run(node, "cluster", "move-in", "--from", root, ...args);
  const adopt = (id: string, input: string) =>
    lab.exec("n1", ["microceph", "cluster", "adopt", "-", "--fsid", id, "--mon-hosts", monHosts], {
      ...minutes(1),
      input,
    });
  const maps = () =>
    Promise.all(["mon dump", "osd crush dump", "auth ls", "config dump", "osd pool get data all"].map(ceph));

  /** Objects with known content: `single` has one copy of each, so every OSD holds somebody's only one. */
  async function write(run: string, pools = ["data", "single"]): Promise<void> {
    const bench = `bench 60 write -b 65536 -t 4 --max-objects 40 --no-cleanup --run-name ${run}`;
    for (const pool of pools) {
      const report = await byHand("n1", "rados", "-p", pool, ...bench.split(" "));
      written.push({ pool, run, count: Number(/Total writes made:\s+(\d+)/.exec(report)?.[1]) });
    }
  }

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
    // MicroCeph stores the first host's address with the prefix.
    for (const kind of ["public", "cluster"])
      await ceph(`config set global ${kind}_network ${hosts[0]?.ip}/24`);
    // Our planner would take a host without a zone out of this rack.
    await ceph("osd crush add-bucket az.east rack root=default");
    await ceph("osd crush move n1 rack=az.east");
    await ceph("osd pool create data 8 --autoscale-mode off");
    await ceph("osd pool application enable data test");
    await write("first", ["data"]);
    before = await maps();
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("is not adopted under another fsid, or with another key", async () => {
    expect((await adopt(randomUUID(), adminKey)).stderr).toContain(`belong to Ceph cluster ${fsid}`);
    expect((await adopt(fsid, monKey)).stderr).toContain("[ADOPTION_REFUSED]");
    expect((await lab.mesh("n1")).self.state).toBe("fresh");
    await expect(moveIn("n1")).rejects.toThrow("cluster adopt");
  });

  it("stays as it is while members with its daemons' names come", async () => {
    expect(await adopt(fsid, adminKey)).toMatchObject({ exitCode: 0, stderr: "" });
    await cluster.formed(trio);
    const voters = async () => (await lab.mesh("n1")).members.every(({ voter }) => voter);
    await lab.waitFor("three voters", voters, minutes(1));
    for (const command of [
      "cluster remove n2",
      "disk remove 1",
      "enable mgr",
      "enable mon",
      "cluster take-over",
      "cluster take-over --yes",
    ]) {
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

  it("moves an OSD and a monitor in, and back with what they stored meanwhile", async () => {
    expect(await moveIn("n1")).toMatch(/move-in osd\.1.*snap stop --disable microceph\.mon/s);
    await expect(moveIn("n1", "mon.n1")).rejects.toThrow("stop the daemon first");
    // As after a refresh of the snap.
    await lab.run("n1", ["rm", `${root}/current/run/ceph-osd.1.asok`]);
    await moveIn("n1", "osd.1");
    await byHand("n1", "stop", "mon", "n1");
    await moveIn("n1", "mon.n1");
    await expect(byHand("n1", "start", "osd", "1")).rejects.toThrow();
    await expect(byHand("n1", "start", "mon", "n1")).rejects.toThrow();
    await ceph("config set global mon_allow_pool_size_one true");
    await ceph("osd pool create single 16 --size 1 --autoscale-mode off --yes-i-really-mean-it");
    await write("moved");
    await moveIn("n1", "mon.n1", "--back");
    await byHand("n1", "start", "mon", "n1");
    await cluster.seated("n1", 3);
    await moveIn("n1", "osd.1", "--back", "--force");
    await byHand("n1", "start", "osd", "1");
    await write("back");
    expect([...cluster.daemons("n1").keys()].filter((name) => /\.n?1$/.test(name))).toEqual([]);
  });

  it("completes a move whose microcephd is killed", async () => {
    const request = { from: root, daemon: "osd.2", bypass_safety_checks: true };
    const { body } = await lab.api("n2", "POST", "/1.0/cluster/move-in", request);
    const { id } = (body as { metadata: { id: string } }).metadata;
    const job = async () => (await lab.get("n2", `/1.0/jobs/${id}`)) as { state: string; progress: number };
    await lab.waitFor("the OSD to be stopped", async () => (await job()).progress >= 40, {
      ...minutes(1),
      everyMs: 10,
    });
    await lab.kill("n2", "daemon");
    await lab.start("n2");
    await lab.waitFor("the job's end", async () => (await job()).state !== "running", minutes(2));
    expect(await job()).toMatchObject({ state: "success", error: null });
  });

  it("is taken over once all daemons have moved", async () => {
    await Promise.all([moveIn("n1", "osd.1", "--force"), moveIn("n3", "osd.3", "--force")]);
    for (const name of ["mgr.n1", "mds.n1", "mon.n1", "mon.n2"]) {
      const [type = "", node = ""] = name.split(".");
      await byHand(node, "stop", type, node);
      await moveIn(node, name);
    }
    const plan = () => cluster.run("n3", "cluster", "take-over", "--dry-run");
    await lab.waitFor(
      "nothing in the way",
      async (note) => {
        const text = await plan();
        note(text);
        return !text.includes("Blocked because");
      },
      minutes(1),
    );
    expect((await cluster.cli("n3", "cluster", "take-over")).stderr).toContain("[CONSENT_NEEDED]");
    await cluster.run("n3", "cluster", "take-over", "--yes");
    expect(JSON.parse(await ceph("mgr dump")).modules).toContain("microceph");
    await expect(moveIn("n3", "osd.3", "--back")).rejects.toThrow("[MOVE_REFUSED]");
    const placed = async () =>
      (await cluster.journal("n1")).filter(({ kind, state }) => kind === "ceph.daemon" && state === "done");
    await lab.waitFor(
      "three managers and metadata servers",
      async () => (await placed()).length === 6,
      minutes(2),
    );
  });

  it("has every object after MicroCeph is removed and all hosts have lost power", async () => {
    for (const node of trio) await lab.run(node, ["rm", "-r", root]);
    await Promise.all(trio.map((node) => lab.kill(node, "all")));
    for (const node of trio) await lab.start(node);
    await cluster.seated("n1", 3);
    expect(written.filter(({ count }) => count >= 40)).toHaveLength(5);
    for (const { pool, run, count } of written) {
      // It compares what it reads with what it wrote, and fails on a difference.
      const report = await cluster.rados("n1", `-p ${pool} bench 100 seq -t 4 --run-name ${run}`.split(" "));
      expect(report, `${pool} ${run}`).toMatch(new RegExp(`Total reads made:\\s+${count}\n`));
    }
    expect(await cluster.ceph("n1", "osd", "crush", "ls", "az.east")).toBe("n1\n");
  });
});
