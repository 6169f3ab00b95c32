// An upgrade of Ceph, and the buttons of incidents, in a real browser. The tests run in order on one small cluster.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { run } from "#scripts/lab/run.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { pidOf } from "#test/lab/support/supervised.ts";
import { movedMebibytes, trafficOn, whenMeasuring, writeAndRead } from "#test/lab/support/traffic.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const client = "n9";
const text = "what must not be lost";

rootSuite("upgrades and incidents on the web page", "block devices", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let web: WebPage;
  let osd = 0;

  const press = (button: string): Promise<void> => web.button(button, web.card("Health")).first().click();
  const seesHealthy = (): Promise<void> => web.sees("The cluster is healthy", web.card("Health"));
  const fullRatio = async (): Promise<number> =>
    (await cluster.cephJson<{ full_ratio: number }>("n1", "osd", "dump")).full_ratio;
  const setRatios = async (ratios: Readonly<Record<string, number>>): Promise<void> => {
    for (const [name, ratio] of Object.entries(ratios))
      await cluster.ceph("n1", "osd", `set-${name}-ratio`, String(ratio));
  };

  beforeAll(async () => {
    const tree = new URL("../../scripts/lab/tree.sh", import.meta.url).pathname;
    await run("sh", [tree, "18"], { deadlineMs: 590_000 });
    lab = await Lab.up("page-incidents", { nodes: 1, ceph: "18" });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await lab.add(client, { bare: true });
    [web] = await Promise.all([
      WebPage.open(lab, "n1", client),
      lab.disk("n1", "1G", 3).then((disks) => cluster.run("n1", "disk", "add", ...disks)),
    ]);
    await cluster.ceph("n1", "osd", "pool", "create", "data", "8");
    await cluster.ceph("n1", "osd", "pool", "application", "enable", "data", "test");
    await cluster.put("n1", "data", "kept", text);
    osd = (await lab.cephStatus("n1")).disks[0]?.osd ?? Number.NaN;
  }, 900_000);
  afterEach(({ task }) => web.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("upgrades Ceph after the node has installed a newer release", async () => {
    // A manager that is still loading its Python modules crashes when the packages change under it.
    await cluster.healthy("n1", minutes(2));
    await lab.upgrade("n1", "20");
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await cluster.healthy("n1", minutes(2));
    await web.go("Updates and power");
    await web.button("Upgrade Ceph").click();
    await web.sees(/The cluster restarts \d+ services/, web.dialog);
    await web.sees(/all access pauses for a few seconds/i, web.dialog);
    await web.inspect("upgrade");
    await web.confirm("upgrade");
    await web.sees("All nodes run the version that is installed");
    const { overall } = await cluster.cephJson<{ overall: object }>("n1", "versions");
    expect(Object.keys(overall)).toEqual([expect.stringContaining("ceph version 20.")]);
  });

  it("starts a stopped disk, and restarts a disk that hangs", async () => {
    await web.go("Overview");
    await cluster.run("n1", "disk", "stop", String(osd));
    await press("Start disk");
    await web.sees(`Disk ${osd} is running.`);
    await cluster.healthy("n1", minutes(2));
    const hanging = await pidOf(lab, "n1", `osd.${osd}`);
    await seesHealthy();
    process.kill(hanging, "SIGSTOP");
    await cluster.ceph("n1", "osd", "down", String(osd));
    await press("Restart disk");
    // The restart waits 30 seconds for an answer of the OSD, and then a minute for its exit.
    await cluster.healthy("n1", minutes(3));
    await seesHealthy();
    expect(await pidOf(lab, "n1", `osd.${osd}`)).not.toBe(hanging);
  });

  it("finds a disk that its node has forgotten", async () => {
    await cluster.run("n1", "disk", "stop", String(osd));
    await lab.kill("n1", "daemon");
    await lab.run("n1", ["rm", "-r", `/var/lib/microceph/data/osd/ceph-${osd}`]);
    await lab.start("n1");
    await press("Find disks");
    await web.sees("Found 1 disk of this cluster in n1.");
    await seesHealthy();
  });

  it("releases the reserve of a full cluster, and restores it", async () => {
    await setRatios({ nearfull: 0.005, backfillfull: 0.008, full: 0.01 });
    try {
      await press("Allow deleting");
      await web.sees("The cluster has run out of space.", web.card("Health"));
      await web.inspect("use-reserve");
      await web.confirm("use the reserve");
      expect(await fullRatio()).toBeGreaterThan(0.02);
      await web.sees("The disks' reserve is released until", web.card("Health"));
      await web.inspect("reserve-in-use");
      await press("Restore the reserve");
      await web.sees("Restored the reserve.");
      expect(await fullRatio()).toBeCloseTo(0.01, 4);
    } finally {
      await setRatios({ full: 0.95, backfillfull: 0.9, nearfull: 0.85 });
    }
  });

  it("restarts a gateway that hangs", async () => {
    await cluster.run("n1", "enable", "rgw");
    await seesHealthy();
    const gateway = (): number | undefined =>
      lab.processes("n1").find(({ args }) => args[0]?.endsWith("radosgw"))?.pid;
    const hanging = gateway() ?? Number.NaN;
    process.kill(hanging, "SIGSTOP");
    await press("Restart service");
    await web.sees("Restarted the service on n1.");
    expect(gateway()).not.toBe(hanging);
    await seesHealthy();
  });

  it("calls the health unknown while the monitor is slow, keeps counting the traffic, and recovers", async () => {
    const written = async (): Promise<number> => movedMebibytes(await trafficOn(lab, "n1")).written;
    await whenMeasuring(lab, "n1");
    const before = await written();
    await writeAndRead(cluster, "n1", 8);
    await lab.pause("n1", "ceph-mon");
    try {
      await web.sees("Health is unknown for the moment", web.card("Health"));
      expect(await web.page.title()).toBe("Checking · microceph");
      expect(await web.card("Protection").innerText()).not.toContain("can fail");
      await expect.poll(written, { timeout: 10_000, interval: 500 }).toBeGreaterThan(before + 7);
      await web.inspect("slow-monitor");
      await web.sees("monitors do not answer n1", web.card("Health"));
    } finally {
      await lab.resume("n1", "ceph-mon");
    }
    await seesHealthy();
  });

  it("ends a node's maintenance, and removes the node and its disk when it is lost", async () => {
    await lab.add("n2", { ceph: "20" });
    await cluster.formed(["n1", "n2"]);
    await cluster.run("n2", "waitready", "--timeout", "120");
    await cluster.run("n1", "cluster", "maintenance", "enter", "n2");
    await press("End maintenance");
    await web.sees("n2 is back in service.");
    await cluster.run("n2", "disk", "add", "loop,1G,1");
    await cluster.healthy("n1", minutes(2));
    await lab.kill("n2", "all");
    await lab.cut("n2");
    await web.card("Health").getByText("If that does not help").click();
    await press("Remove node");
    await web.sees("Afterwards, the cluster has 1 node.", web.dialog);
    await web.inspect("dead-node-remove");
    await web.confirm("remove n2");
    await web.sees("The cluster is healthy: 1 node and 3 disks are working.");
  });

  it("starts the cluster again after a shutdown, with its data", async () => {
    await web.go("Updates and power");
    await web.button("Shut down").click();
    await web.dialog.getByText("Leave the machines switched on").click();
    await web.confirm("shut down");
    await web.closeDialog();
    await expect.poll(() => web.page.title(), { timeout: 60_000 }).toBe("Shut down · microceph");
    await web.go("Overview");
    await press("Start again");
    await seesHealthy();
    expect(await cluster.object("n1", "data", "kept")).toBe(text);
  });
});
