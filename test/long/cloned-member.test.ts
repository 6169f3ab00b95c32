// A member is cloned with its disks. The tests depend on each other and run in order.
import { afterAll, beforeAll, expect, it } from "vitest";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import {
  bootWithBusyPort,
  claimExamined,
  claimIdOf,
  conditionCleared,
  conditionsOf,
  conditionText,
  restoreHost,
  snapshotHost,
} from "#test/lab/support/cloned-hosts.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("a member whose disk is copied", () => {
  const [original, clone, spare] = ["n2", "n3", "n4"];
  const text = "written before the copy";
  let lab: Lab;
  let cluster: LabCluster;
  let image: string;
  let memberId: string;
  let originalDaemons: Map<string, number>;

  const ipOf = async (host: string): Promise<string> => (await lab.node(host)).ip;
  const duplicateCodes = async (host: string): Promise<string[]> =>
    (await conditionsOf(lab, host)).map(({ code }) => code).filter((code) => /DUPLICATE|BLOCKED/.test(code));

  async function osdRunsOn(host: string): Promise<void> {
    const ip = await ipOf(host);
    await cluster.waitForCeph(
      "n1",
      `osd.1 to be up at ${ip}`,
      async (query, note) => {
        const { osds } = await query<{ osds: { up: number; public_addr: string }[] }>("osd", "dump");
        note(osds.map(({ up, public_addr }) => [up, public_addr]));
        return osds[0]?.up === 1 && osds[0].public_addr.startsWith(`${ip}:`);
      },
      { ...minutes(2), everyMs: 500 },
    );
  }

  /** A hypervisor copies a consistent point in time. */
  async function liveSnapshot(): Promise<string> {
    await lab.pause(original, "ceph-osd");
    await lab.pause(original);
    return snapshotHost(lab, original).finally(() => lab.resume(original));
  }

  beforeAll(async () => {
    lab = await Lab.up("clone", { nodes: 4, bare: true });
    cluster = new LabCluster(lab);
    await Promise.all([lab.start("n1"), lab.start(original)]);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.formed(["n1", original]);
    await cluster.run(original, "waitready", "--timeout", "120");
    await cluster.run(original, "disk", "add", "loop,1G,1");
    await cluster.settled("n1");
    await cluster.ceph("n1", "osd", "pool", "create", "data", "1");
    await cluster.ceph("n1", "config", "set", "mon", "mon_allow_pool_size_one", "true");
    await cluster.ceph("n1", "osd", "pool", "set", "data", "size", "1", "--yes-i-really-mean-it");
    await cluster.put("n1", "data", "kept", text);
    memberId = (await lab.mesh(original)).self.id;
    image = await liveSnapshot();
    await osdRunsOn(original);
    originalDaemons = cluster.daemons(original);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("blocks the clone, and both machines say what to do", async () => {
    await restoreHost(lab, clone, image, original);
    await bootWithBusyPort(lab, clone, 7444);
    expect(cluster.daemons(clone).size).toBe(0);
    await lab.kill(clone, "all");
    await lab.start(clone);
    expect(await conditionText(lab, clone, "NODE_BLOCKED")).toContain("microceph cluster reset --keep-disks");
    expect(await conditionText(lab, original, "DUPLICATE_BLOCKED")).toContain(
      "microceph cluster reset --keep-disks",
    );
    expect((await cluster.run(clone, "mesh", "status")).replaceAll(/\s+/g, " ")).toContain(
      "is a duplicate of",
    );
    const commands = [["status"], ["cluster", "leave"], ["cluster", "unblock", "--yes-i-really-mean-it"]];
    for (const command of commands) {
      const { stderr } = await cluster.cli(clone, ...command);
      expect(stderr, command.join(" ")).toContain("[DUPLICATE_NODE]");
    }
    expect((await cluster.cli(original, "cluster", "reset", "--keep-disks")).stderr).toContain(
      "[RESET_REFUSED]",
    );
    expect(cluster.daemons(clone).size).toBe(0);
    expect(cluster.daemons(original)).toEqual(originalDaemons);
  });

  it("keeps the clone blocked when it boots while the original's daemon is away", async () => {
    await lab.kill(original, "daemon");
    await lab.kill(clone, "all");
    await lab.start(clone);
    expect(await duplicateCodes(clone)).toEqual(["NODE_BLOCKED"]);
    expect((await cluster.cli(clone, "cluster", "unblock")).stderr).toContain("[RECOVERY_UNCONFIRMED]");
    await lab.start(original);
    await conditionText(lab, original, "DUPLICATE_BLOCKED");
    expect(cluster.daemons(clone).size).toBe(0);
  });

  it("resets the clone without harm to the original", async () => {
    expect(await cluster.run(clone, "cluster", "reset", "--keep-disks")).toContain("microceph mesh join");
    expect((await lab.mesh(clone)).self.id).not.toBe(memberId);
    await conditionCleared(lab, original, "DUPLICATE_BLOCKED");
    await cluster.formed(["n1", original]);
    expect(cluster.daemons(original)).toEqual(originalDaemons);
    await lab.kill(clone, "all");
  });

  it("boots on new hardware with two interfaces, while a stranger claims its ID", async () => {
    await claimIdOf(lab, clone, original, await ipOf(spare));
    await lab.kill(original, "all");
    await restoreHost(lab, spare, await snapshotHost(lab, original), original);
    const second = (await ipOf(spare)).replace(/\d+$/, "200");
    const addCard = `ip link add eth1 link eth0 type macvlan; ip address add ${second}/24 dev eth1 metric 500; ip link set eth1 up`;
    await lab.run(spare, ["sh", "-ec", addCard]);
    await lab.start(spare);
    await osdRunsOn(spare);
    await claimExamined(lab, clone, spare);
    expect(await duplicateCodes(spare)).toEqual([]);
    expect((await lab.mesh(spare)).self.id).toBe(memberId);
    expect(await cluster.object("n1", "data", "kept")).toBe(text);
    await lab.kill(clone, "all");
  });

  it("blocks the old hardware if it is powered on again, until the operator chooses it", async () => {
    const movedDaemons = cluster.daemons(spare);
    await bootWithBusyPort(lab, original, 7443);
    expect(cluster.daemons(original).size).toBe(0);
    await lab.kill(original, "all");
    await lab.start(original);
    await conditionText(lab, original, "NODE_BLOCKED");
    expect(cluster.daemons(original).size).toBe(0);
    expect(cluster.daemons(spare)).toEqual(movedDaemons);
    await lab.kill(spare, "all");
    await lab.waitFor(
      "the other machine to count as gone",
      () => cluster.run(original, "cluster", "unblock", "--yes-i-really-mean-it"),
      { ...minutes(1), everyMs: 2_000 },
    );
    await osdRunsOn(original);
    expect(await cluster.object("n1", "data", "kept")).toBe(text);
  });

  it.each([7443, 7444])("starts Ceph at boot although another program listens on port %i", async (port) => {
    await lab.kill(original, "all");
    await bootWithBusyPort(lab, original, port);
    expect(await cluster.object("n1", "data", "kept")).toBe(text);
  });

  it("boots again at once with a new address", async () => {
    await lab.kill(original, "all");
    await lab.renumber(original, (await ipOf(original)).replace(/\d+$/, "91"));
    await lab.start(original);
    await osdRunsOn(original);
    expect(await duplicateCodes(original)).toEqual([]);
  });

  it("reports a clone that booted in isolation, stops nothing, and lets the clone be reset", async () => {
    // The two OSDs displace each other in the OSD map, and an OSD exits when it has been marked down six times
    // (osd_max_markdown_count). Its supervisor starts it again, whereas a stop by microcephd ends the supervisor too.
    const supervisor = (): Promise<string> =>
      lab.run(original, ["cat", `${nodeStateDir}/supervisors/osd.1/supervisor.pid`]);
    const supervisorBefore = await supervisor();
    await restoreHost(lab, clone, await liveSnapshot(), original);
    await lab.partition([clone]);
    await lab.start(clone);
    await lab.waitFor("the clone to start Ceph", async () => cluster.daemons(clone).has("osd.1"), minutes(1));
    await lab.heal();
    for (const host of [original, clone]) await conditionText(lab, host, "DUPLICATE_RUNNING");
    expect((await cluster.cli(clone, "cluster", "leave")).stderr).toContain("[DUPLICATE_NODE]");
    await cluster.run(clone, "cluster", "reset", "--keep-disks");
    expect(cluster.daemons(clone).size).toBe(0);
    await lab.kill(clone, "all");
    await conditionCleared(lab, original, "DUPLICATE_RUNNING");
    await cluster.formed(["n1", original], minutes(1));
    await osdRunsOn(original);
    expect(await supervisor()).toBe(supervisorBefore);
  });
});
