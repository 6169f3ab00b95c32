// A host fails while the cluster has two monitors. A firewall holds each further monitor back, so the moment is certain.
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("a cluster on its way between one monitor and three", () => {
  const nodes = ["n1", "n2", "n3", "n4"];
  let lab: Lab;
  let cluster: LabCluster;
  const slowly = { ...minutes(2), everyMs: 1000 };

  /** The host reaches no monitor except its own, so a monitor that it starts cannot join. */
  const holdBack = (node: string): Promise<string> =>
    lab.run(node, ["nft", "-f", "-"], {
      input: `table inet held {
        chain output {
          type filter hook output priority 0
          oifname != "lo" tcp dport { 3300, 6789 } drop
        }
      }\n`,
    });
  const letThrough = (node: string): Promise<unknown> =>
    lab.exec(node, ["nft", "delete", "table", "inet", "held"]);
  const powerOff = async (node: string): Promise<void> => {
    await lab.cut(node);
    await lab.kill(node, "all");
  };
  const powerOn = async (node: string): Promise<void> => {
    await lab.heal(node);
    await lab.start(node);
  };
  const planOf = (node: string): Promise<unknown> => lab.get(node, "/1.0/plan").catch(String);
  /** The monitors in the order of their ranks, once there are so many and all are in quorum. */
  const quorumOf = (node: string, count: number): Promise<string[]> =>
    lab.waitFor(
      `a quorum of all ${count} monitors, seen from ${node}`,
      async (note) => {
        type Status = { quorum: number[]; monmap: { mons: { name: string }[] } };
        const { quorum, monmap } = await cluster.cephJson<Status>(
          node,
          "daemon",
          `mon.${node}`,
          "mon_status",
        );
        note([quorum, monmap.mons.map(({ name }) => name), await planOf(node)]);
        return quorum.length === count && monmap.mons.length === count && monmap.mons.map(({ name }) => name);
      },
      slowly,
    );
  const lastRemoval = async (node: string): Promise<unknown> =>
    (await cluster.journal(node)).findLast(({ kind }) => kind === "ceph.mon-out");

  beforeAll(async () => {
    lab = await Lab.up("pair", { nodes: 4, bare: true });
    cluster = new LabCluster(lab);
    for (const node of nodes) await holdBack(node);
    await Promise.all(nodes.map((node) => lab.start(node)));
    await cluster.formed(nodes);
  });
  afterAll(async () => {
    await lab?.down();
  });

  let founder = "";

  it("continues on the first monitor when the second one loses power", async () => {
    founder = (await cluster.holder("n1")).name;
    await letThrough(founder);
    const second = await lab.waitFor(
      "the decision for a second monitor",
      async () => {
        const decision = (await cluster.journal(founder)).find(({ kind }) => kind === "ceph.mon");
        return (await lab.mesh(founder)).members.find(({ id }) => id === decision?.agent)?.name;
      },
      minutes(1),
    );
    await letThrough(second);
    await quorumOf(founder, 2);
    await cluster.ceph(founder, "config-key", "set", "kept", "by two monitors");
    await lab.waitFor(
      "three voters",
      async () => (await lab.mesh(founder)).members.filter(({ voter }) => voter).length === 3,
      minutes(1),
    );
    await powerOff(second);
    for (const node of nodes.filter((one) => one !== second)) await letThrough(node);

    await lab.waitFor(
      "the plan and the dry run to name the fault",
      async (note) => {
        const plan = await cluster.run(founder, "plan");
        const { stdout, stderr } = await cluster.cli(founder, "cluster", "recover", "--dry-run");
        note([plan, stdout, stderr]);
        return (
          plan.includes(`${second} ran one of two monitors`) &&
          `${stdout}${stderr}`.includes("monitors do not answer")
        );
      },
      slowly,
    );
    await lab.waitFor("Ceph to answer", () => cluster.ceph(founder, "mon", "dump"), slowly);
    expect(await cluster.ceph(founder, "config-key", "get", "kept")).toBe("by two monitors");

    // The host returns with a store whose map still lists both monitors.
    await powerOn(second);
    await quorumOf(founder, 3);
    await cluster.settled(founder, minutes(1));
  });

  it("continues on the peon when the leader of two monitors loses power", async () => {
    const [leader = "", peon = "", third = ""] = await quorumOf(founder, 3);
    await holdBack(third);
    await cluster.ceph(peon, "mon", "remove", third);
    await quorumOf(peon, 2);
    await cluster.ceph(peon, "config-key", "set", "kept", "before the leader failed");
    await powerOff(leader);
    await letThrough(third);
    const before = JSON.stringify(await lastRemoval(peon));
    const removal = await lab.waitFor(
      "the peon to continue or to refuse",
      async (note) => {
        const last = (await cluster.journal(peon)).findLast(({ kind }) => kind === "ceph.mon-out");
        note([last, await planOf(peon)]);
        return JSON.stringify(last) !== before && last?.state !== "open" && last;
      },
      slowly,
    );
    // The power may have failed in the middle of a commit. Then the peon waits for an operator, as the next test shows.
    if (removal.state === "abandoned") expect(removal.reason).toContain("might have committed a change");
    else expect(await cluster.ceph(peon, "config-key", "get", "kept")).toBe("before the leader failed");
    await powerOn(leader);
    await quorumOf(peon, 3);
    await cluster.settled(peon, minutes(1));
    founder = peon;
  });

  it("waits for the operator when the lost leader may have committed more than the peon", async () => {
    const [leader = "", peon = "", third = ""] = await quorumOf(founder, 3);
    await holdBack(third);
    await cluster.ceph(peon, "mon", "remove", third);
    await quorumOf(peon, 2);
    await powerOff(leader);
    // An accepted proposal whose commit never arrived: the key that follows the last commit.
    const home = `/var/lib/microceph/data/mon/ceph-${peon}`;
    const unit = `/var/lib/microceph/supervisors/mon.${peon}`;
    const script = `supervisor=$(cut -d' ' -f1 ${unit}/supervisor.pid); kill -STOP $supervisor
      trap 'kill -CONT $supervisor' EXIT
      kill -KILL $(cut -d' ' -f1 ${unit}/child) || { cat ${unit}/status*; head -n 60 ${unit}/log; exit 1; }
      until last=$(ceph-monstore-tool ${home} show-versions -- --map-type paxos | awk '/^last/ { print $3 }') && [ -n "$last" ]; do sleep 0.2; done
      ceph-kvstore-tool rocksdb ${home}/store.db get paxos $last out /run/proposal
      ceph-kvstore-tool rocksdb ${home}/store.db set paxos $((last + 1)) in /run/proposal`;
    await lab.run(peon, ["sh", "-ec", script], minutes(1));
    await letThrough(third);
    const advice = `microceph cluster remove ${leader} --dead`;
    await lab.waitFor(
      "the plan to ask for the operator",
      async (note) => {
        const plan = await cluster.run(peon, "plan");
        note(plan);
        return plan.includes("might have committed a change") && plan.includes(advice);
      },
      slowly,
    );
    await cluster.run(peon, "cluster", "remove", leader, "--dead");
    expect(await quorumOf(peon, 3)).not.toContain(leader);
    expect(await cluster.ceph(third, "config-key", "get", "kept")).toBe("before the leader failed");
  });
});
