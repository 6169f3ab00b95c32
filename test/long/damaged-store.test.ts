// A voter boots with a damaged state.db, etcd or monitor store. Real etcd and Ceph. The tests run in order.
import { afterAll, beforeAll, expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { damageFile, type FileDamage, stateFiles } from "#test/support/state-files.ts";

const state = "/var/lib/microceph";

labSuite("a voter with a damaged store", () => {
  const text = "what must not be lost";
  let lab: Lab;
  let cluster: LabCluster;

  const decided = async (kind: string): Promise<number> =>
    (await cluster.journal("n1")).filter((entry) => entry.kind === kind && entry.state === "done").length;

  /** Waits until n1 reports this tolerance of the voters, and that the cluster survives this many host failures. */
  const reports = (voters: string, hosts: number): Promise<true> =>
    lab.waitFor(
      `n1 to report "${voters}"`,
      async (note) => {
        const status = await cluster.run("n1", "mesh", "status");
        const { survives } = (await lab.get("n1", "/1.0/capacity")) as Capacity;
        note([status, survives]);
        return status.includes(voters) && survives.hosts === hosts;
      },
      { ...minutes(1.5), everyMs: 2000 },
    );

  /** Switches a host off, and damages all files of the stores whose paths match. */
  async function damageStores(node: string, paths: RegExp, damage: FileDamage): Promise<void> {
    await lab.kill(node, "all");
    const files = stateFiles(lab.hosts.node(node).files.state);
    expect(files.filter(({ kind }) => kind === undefined)).toEqual([]);
    const damaged = files.filter(({ name, kind }) => kind?.repair === "replicated" && paths.test(name));
    expect(damaged).not.toEqual([]);
    for (const { path } of damaged) damageFile(path, damage);
  }

  beforeAll(async () => {
    lab = await Lab.up("damaged-store", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.holding(["n1", "n2", "n3"], text);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("gets a new etcd member, and starts its daemons except the gateway that was removed", async () => {
    await cluster.run("n1", "enable", "rgw", "--target", "n3", "--port", "8080");
    const [votes, removals] = [await decided(kinds.voter), await decided(kinds.daemonOut)];
    await lab.kill("n3", "all");
    await lab.run("n3", ["sh", "-ec", `cd ${state}; rm -f state.db-*; head -c 8192 /dev/zero > state.db`]);
    const disabled = cluster.cli("n1", "disable", "rgw", "--all").catch(() => undefined);
    await lab.waitFor("the removal", async () => (await decided(kinds.daemonOut)) > removals, minutes(1));

    await lab.start("n3");
    await lab.waitFor("n3 to vote again", async () => (await decided(kinds.voter)) > votes, minutes(1));
    expect(await lab.run("n3", ["ls", `${state}/etcd`])).toContain("data.lost-");
    await cluster.seated("n1", 3, minutes(1));
    await lab.waitFor(
      "n3 to run its daemons, and to have deleted its gateway",
      async (note) => {
        const types = [...cluster.daemons("n3").keys()].map((name) => name.split(".")[0]);
        const gateways = await lab.run("n3", ["ls", `${state}/data/rgw`]);
        note([types, gateways]);
        return ["mon", "mgr", "osd"].every((type) => types.includes(type)) && gateways.trim() === "";
      },
      minutes(1),
    );
    expect(lab.processes("n3").filter(({ args }) => args[0]?.endsWith("radosgw"))).toEqual([]);
    await disabled;
    await reports("3: tolerates 1 failure", 1);
    expect(await decided(kinds.voter)).toBe(votes + 1);
  });

  it("does not count a voter whose etcd hangs, and decides with the healed voter", async () => {
    await lab.pause("n2", "etcd");
    await reports("3 (1 not voting): tolerates no further failure", 0);
    const before = (await cluster.journal("n1")).length;
    await cluster.run("n1", "mesh", "setting", "set", "voters", "n1,n2,n3");
    expect((await cluster.journal("n1")).length).toBeGreaterThan(before);
    expect(await cluster.object("n3", "data", "kept")).toBe(text);
    await lab.resume("n2", "etcd");
    await reports("3: tolerates 1 failure", 1);
  });

  it("gets a new etcd member and a new monitor after all files of both were zeroed", async () => {
    await cluster.run("n1", "mesh", "setting", "set", "grace.monitor", "20");
    const [votes, monitors] = [await decided(kinds.voter), await decided(kinds.monitor)];
    await damageStores("n3", /^(etcd|data)\//, "zeroed");
    await lab.start("n3");
    await lab.waitFor("n3 to vote again", async () => (await decided(kinds.voter)) > votes, minutes(1));
    await lab.waitFor("a new monitor", async () => (await decided(kinds.monitor)) > monitors, minutes(2));
    await cluster.seated("n1", 3, minutes(1));
    expect(await cluster.object("n3", "data", "kept")).toBe(text);
  });

  it("does not keep the last intact voter from recovering", async () => {
    await lab.kill("n3", "all");
    await damageStores("n2", /^etcd\//, "emptied");
    await lab.start("n2");
    await lab.waitFor("the recovery", () => cluster.run("n1", "cluster", "recover", "--lost", "n3"), {
      ...minutes(1),
      everyMs: 3000,
    });
    await cluster.holder("n2", ({ name }) => name === "n1", minutes(1));
    expect(await cluster.object("n2", "data", "kept")).toBe(text);
  });
});
