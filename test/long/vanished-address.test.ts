// Daemons that keep listening at an address that their host has lost. Ceph itself counts them as healthy.
import { afterAll, beforeAll, expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { addCard, conditionTexts } from "#test/lab/support/extra-networks.ts";
import { LabIncidents } from "#test/lab/support/incidents.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { settledAt } from "#test/lab/support/moved-hosts.ts";

const three = ["n1", "n2", "n3"];
const text = "what must not be lost";
const code = "DAEMON_ADDRESS_GONE";
const conf = "/var/lib/microceph/conf/ceph.conf";
const wait = { ...minutes(3), everyMs: 500 };

interface QuorumStatus {
  readonly quorum_leader_name: string;
}

labSuite("a daemon at a vanished address", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const addresses = new Map<string, string>();

  beforeAll(async () => {
    lab = await Lab.up("vanished", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.holding(three, text);
    for (const name of three) addresses.set(name, (await lab.node(name)).ip);
  });
  afterAll(async () => {
    await lab?.down();
  });

  const inLan = (last: number): string => (addresses.get("n1") ?? "").replace(/\d+$/, String(last));

  /** The monitors' leader, which a new monitor must reach, followed by the other two hosts. */
  async function leaderFirst(): Promise<[string, string, string]> {
    const { quorum_leader_name: leader } = await cluster.cephJson<QuorumStatus>("n1", "quorum_status");
    const [second = "", third = ""] = three.filter((name) => name !== leader);
    return [leader, second, third];
  }

  /** Adds or deletes the rules that cut a host off from the other hosts' monitors. The mesh keeps working. */
  const isolation = (host: string, verb: "add" | "del"): Promise<string> =>
    lab.run(host, [
      "sh",
      "-ec",
      `for end in sport dport; do ip rule ${verb} ipproto tcp $end 3300-6789 blackhole; done`,
    ]);

  /** Gives a host a new address, from which its monitor then rejoins the quorum. */
  async function moveInQuorum(host: string, address: string): Promise<void> {
    const monitor = `ceph daemon mon.${host}`;
    await lab.renumber(host, address);
    await lab.run(host, [
      "sh",
      "-c",
      `ss -K src ${addresses.get(host)}; ${monitor} quorum exit; ${monitor} quorum enter`,
    ]);
    addresses.set(host, address);
  }

  /** The daemons' supervisors start them again. */
  function killDaemons(host: string, program: RegExp): void {
    for (const { pid, args } of lab.processes(host))
      if (program.test(args[0] ?? "")) process.kill(pid, "SIGKILL");
  }

  async function expectSettled(seenBy: string): Promise<void> {
    await settledAt({ lab, cluster }, addresses, seenBy);
    await lab.waitFor(`no ${code}`, async () => (await conditionTexts(lab, seenBy, code)).length === 0, wait);
    expect(await cluster.object(seenBy, "data", "kept")).toBe(text);
  }

  const reported = (seenBy: string, daemon: string): Promise<unknown> =>
    lab.waitFor(
      `${code} for ${daemon}`,
      async () => (await conditionTexts(lab, seenBy, code)).some((one) => one.includes(daemon)),
      wait,
    );

  it("is reported and moved if it is one of three monitors", async () => {
    const [moved, other, third] = await leaderFirst();
    const monitorPids = (): number[] =>
      [other, third].flatMap((host) =>
        lab.processes(host).flatMap(({ pid, args }) => (args[0] === "ceph-mon" ? pid : [])),
      );
    const before = monitorPids();
    expect(before).toHaveLength(2);
    await moveInQuorum(moved, inLan(91));
    await reported(other, `the monitor on ${moved}`);
    await expectSettled(other);
    // A monitor that still runs learns of its removal, and its last pings can crash the others.
    const log = await lab.run(moved, ["sh", "-c", `cat /var/lib/microceph/logs/ceph-mon.${moved}.log`]);
    expect(log).not.toContain("removed from monmap");
    expect(monitorPids()).toEqual(before);
  });

  it("loses the leader lease if its host cannot reach the other monitors", async () => {
    const { name: isolated } = await cluster.holder("n1");
    const [other = ""] = three.filter((name) => name !== isolated);
    await isolation(isolated, "add");
    try {
      await cluster.holder(other, ({ name }) => name !== isolated);
      expect(lab.logs(500)).toContain("gives up the leader lease");
    } finally {
      await isolation(isolated, "del");
    }
    await expectSettled(other);
  });

  it.each([
    { staysInQuorum: true, last: 92 },
    { staysInQuorum: false, last: 94 },
  ])(
    "is moved if it is one of two monitors while a third is being added (in quorum: $staysInQuorum)",
    async ({ staysInQuorum, last }) => {
      const [moved, other, third] = await leaderFirst();
      const untilStatus = (host: string, pattern: RegExp): Promise<unknown> =>
        lab.waitFor(
          `${pattern} in the status of the monitor ${host}`,
          async () =>
            pattern.test((await lab.exec(host, ["ceph", "daemon", `mon.${host}`, "mon_status"])).stdout),
          wait,
        );
      // The new monitor must not join before the address has changed.
      await isolation(third, "add");
      await lab.exec(third, ["ceph", "daemon", `mon.${third}`, "quorum", "exit"]);
      await cluster.ceph(other, "mon", "remove", third);
      await untilStatus(third, /"rank": -1/);
      const addition = await lab.waitFor(
        "the decision to add the third monitor",
        async () =>
          (await cluster.journal(other)).find(
            ({ kind, state }) => kind === kinds.monitor && state === "open",
          ),
        wait,
      );
      await moveInQuorum(moved, inLan(last));
      if (staysInQuorum) await untilStatus(moved, /"state": "leader"/);
      else killDaemons(moved, /^ceph-mon$/);
      await lab.waitFor(
        "the withdrawal of the addition",
        async () =>
          (await cluster.journal(other)).some(({ id, state }) => id === addition.id && state === "abandoned"),
        wait,
      );
      // A ping that the removed monitor has left in a socket's buffer would now crash a monitor of Ceph 20.2.
      await isolation(third, "del");
      await expectSettled(other);
      const journal = await cluster.journal(other);
      expect(journal.some(({ kind }) => kind === kinds.renumber)).toBe(!staysInQuorum);
    },
  );

  it("is reported with advice that works if it is a manager or a metadata server", async () => {
    const { active_name: host } = await cluster.cephJson<{ active_name: string }>("n1", "mgr", "stat");
    const second = inLan(77);
    await lab.run(host, ["ip", "addr", "add", `${second}/24`, "dev", "eth0"]);
    // The daemons start once at the host's second address, which microcephd does not follow.
    await lab.pause(host, "daemon");
    await lab.run(host, ["sed", "-i.before", `s/^public addr = .*/public addr = ${second}/`, conf]);
    killDaemons(host, /^ceph-(mgr|mds)$/);
    const isPublished = async (map: string): Promise<boolean> =>
      (await cluster.ceph(host, map, "dump")).includes(`${second}:`);
    await lab.waitFor("the metadata server at the second address", () => isPublished("fs"), wait);
    await lab.waitFor(
      "the manager's start with the second address",
      async () =>
        (
          await lab.exec(host, ["ceph", "daemon", `mgr.${host}`, "config", "get", "public_addr"])
        ).stdout.includes(second),
      wait,
    );
    await lab.run(host, ["mv", `${conf}.before`, conf]);
    await lab.resume(host);
    await cluster.formed(three);
    // The manager becomes active only now. The leader would replace an unreachable manager on a host that seems offline.
    await lab.waitFor(
      "the active manager at the second address",
      async () => {
        const { active_name } = await cluster.cephJson<{ active_name: string }>(host, "mgr", "stat");
        if (active_name !== host && active_name !== "") await cluster.ceph(host, "mgr", "fail", active_name);
        return isPublished("mgr");
      },
      { ...wait, everyMs: 3000 },
    );
    await lab.run(host, ["sh", "-c", `ip addr del ${second}/24 dev eth0; ss -K src ${second}`]);
    const incidents = new LabIncidents(cluster);
    // The leader's planners keep querying the unreachable manager.
    await reported((await cluster.holder(host)).name, `the manager on ${host}`);
    for (const daemon of ["manager", "metadata server"]) {
      const incident = await lab.waitFor(
        `the incident of the ${daemon}`,
        async () =>
          (await incidents.list(host)).find((one) => one.code === code && one.title.includes(daemon)),
        wait,
      );
      expect((await lab.cephStatus(host)).health?.status).not.toBe("HEALTH_OK");
      expect((await cluster.cli(host, "doctor")).stdout).toContain(`listens at ${second}`);
      await incidents.follow(host, incident);
    }
    await expectSettled(host);
    expect([await isPublished("mgr"), await isPublished("fs")]).toEqual([false, false]);
  });

  it("is moved if the quorum depends on it, because the third monitor's host is off", async () => {
    const [moved, other, third] = await leaderFirst();
    await lab.kill(third, "all");
    await moveInQuorum(moved, inLan(93));
    await lab.waitFor(
      "a quorum with the new address",
      async () => {
        const { stdout } = await lab.exec(other, ["ceph", "daemon", `mon.${other}`, "mon_status"]);
        return stdout.includes(`${inLan(93)}:3300`) && /"state": "(leader|peon)"/.test(stdout);
      },
      wait,
    );
    await lab.start(third);
    await expectSettled(other);
  });
});

labSuite("the cluster network of two storage hosts and a witness", () => {
  let lab: Lab;
  let cluster: LabCluster;

  beforeAll(async () => {
    lab = await Lab.up("witness", { nodes: 3 });
    cluster = new LabCluster(lab);
    for (const number of [1, 2]) {
      await addCard(lab, `n${number}`, "eth1", "br1");
      await lab.run(`n${number}`, ["ip", "addr", "add", `10.99.0.${number}/24`, "dev", "eth1"]);
    }
    await cluster.formed(three);
    await cluster.seated("n1", 3);
    await cluster.run("n1", "cluster", "network", "set", "--cluster", "10.99.0.0/24");
    await Promise.all(["n1", "n2"].map((name) => cluster.run(name, "disk", "add", "loop,1G,1")));
    await cluster.ceph("n1", "osd", "pool", "create", "data", "8", "--size", "2");
    await cluster.put("n1", "data", "kept", text);
  });
  afterAll(async () => {
    await lab?.down();
  });

  async function expectOsdsAt(...expected: string[]): Promise<void> {
    type Dump = { osds: { up: number; public_addr: string; cluster_addr: string }[] };
    await cluster.waitForCeph(
      "n1",
      `OSDs at ${expected.join(" and ")}`,
      async (query, note) => {
        const found = (await query<Dump>("osd", "dump")).osds
          .filter(({ up }) => up === 1)
          .map((osd) => `${osd.public_addr} ${osd.cluster_addr}`.replace(/:\S+/g, ""));
        note(found);
        return `${found.sort()}` === `${expected}`;
      },
      wait,
    );
    expect(await cluster.object("n3", "data", "kept")).toBe(text);
  }

  it("stays when all hosts boot with new LAN addresses", async () => {
    for (const name of three) await lab.kill(name, "all");
    for (const number of [1, 2, 3]) await lab.renumber(`n${number}`, `10.88.0.1${number}`);
    for (const name of three) await lab.start(name);
    await lab.waitFor(
      "the new LAN in ceph.conf",
      async () => (await lab.run("n1", ["cat", conf])).includes("10.88.0.11:"),
      wait,
    );
    await expectOsdsAt("10.88.0.11 10.99.0.1", "10.88.0.12 10.99.0.2");
  });

  it("is used at a host's new address in it", async () => {
    await lab.run("n2", [
      "sh",
      "-ec",
      "ip addr del 10.99.0.2/24 dev eth1; ip addr add 10.99.0.22/24 dev eth1",
    ]);
    await expectOsdsAt("10.88.0.11 10.99.0.1", "10.88.0.12 10.99.0.22");
  });
});
