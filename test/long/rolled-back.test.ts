// The host of a two-node cluster's only monitor is rolled back to a snapshot, together with its OSD.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Examination } from "#features/monitoring/doctor/contract.ts";
import {
  conditionCleared,
  conditionText,
  restoreHost,
  snapshotHost,
} from "#test/lab/support/cloned-hosts.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("a monitor's host that is rolled back", () => {
  const hosts = ["n1", "n2"];
  const recover = ["cluster", "recover", "--rolled-back"];
  let lab: Lab;
  let cluster: LabCluster;
  let userKey: string;
  let osdOfN2: string;
  let recorded: string[];

  const monitorStores = (): string[] => readdirSync(join(lab.hosts.node("n1").files.state, "data", "mon"));

  async function placementGroupsClean(): Promise<void> {
    await cluster.waitForCeph(
      "n1",
      "every placement group to be active and clean",
      async (query, note) => {
        const { pgmap } = await query<{ pgmap: { pgs_by_state: { state_name: string }[] } }>("status");
        note(pgmap);
        return pgmap.pgs_by_state.map(({ state_name }) => state_name).join() === "active+clean";
      },
      { ...minutes(2), everyMs: 1_000 },
    );
  }

  async function createPool(name: string): Promise<void> {
    await cluster.ceph("n1", "osd", "pool", "create", name, "4", "--size", "2", "--autoscale-mode", "off");
    await cluster.ceph("n1", "osd", "pool", "set", name, "min_size", "1");
    await cluster.ceph("n1", "osd", "pool", "application", "enable", name, "test");
  }

  beforeAll(async () => {
    lab = await Lab.up("rollback", { nodes: 2 });
    cluster = new LabCluster(lab);
    await cluster.bootstrappedWithDisks(hosts);
    await createPool("data");
    await cluster.put("n1", "data", "changed", "before the snapshot");
    userKey = await cluster.ceph("n1", "auth", "get-or-create-key", "client.app", "mon", "allow r");
    await cluster.settled("n1");
    expect((await cluster.cli("n1", ...recover, "--yes-i-really-mean-it")).stderr).toContain(
      "[RECOVERY_REFUSED]",
    );

    osdOfN2 = [...cluster.daemons("n2").keys()].find((name) => name.startsWith("osd.")) ?? "";
    // A live snapshot: no placement group peers again, so the newer data has no later `last_epoch_started`.
    for (const program of ["ceph-osd", "ceph-mon", undefined]) await lab.pause("n1", program);
    const image = await snapshotHost(lab, "n1").finally(() => lab.resume("n1"));
    await cluster.formed(hosts);

    // The cluster goes on: it makes decisions, changes its OSD map and stores data.
    const decisions = (await cluster.journal("n2")).length;
    await cluster.run("n1", "disable", "mds", "--target", "n2");
    await createPool("later");
    const quotas = Array.from({ length: 50 }, (_, n) => `osd pool set-quota data max_objects ${1000 + n}\n`);
    await lab.run("n1", ["ceph"], { ...minutes(2), input: quotas.join("") });
    await cluster.put("n1", "data", "changed", "after the snapshot");
    await cluster.put("n1", "later", "new", "in a pool that the snapshot lacks");
    await cluster.settled("n2");
    recorded = (await cluster.journal("n2")).map(({ id }) => id);
    expect(recorded.length).toBeGreaterThan(decisions);

    await lab.kill("n1", "all");
    await restoreHost(lab, "n1", image, "n1");
    // The restored host runs on its own first, and serves the outdated replica.
    await lab.partition(["n1"]);
    await lab.start("n1");
    await cluster.ceph("n1", "osd", "down", osdOfN2);
    expect(await cluster.object("n1", "data", "changed")).toBe("before the snapshot");
    await lab.heal();
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("is reported on both members, with the remedy", async () => {
    await lab.waitFor("the monitor to stop", async () => !cluster.daemons("n1").has("mon.n1"), minutes(0.5));
    for (const host of hosts) {
      const text = await conditionText(lab, host, "MONITOR_ROLLED_BACK");
      expect(text, host).toContain("on n1, run: microceph cluster recover --rolled-back");
    }
    const { findings, incidents } = JSON.parse(
      (await cluster.cli("n1", "doctor", "--format", "json")).stdout,
    ) as Examination;
    expect(findings.map(({ code }) => code)).toContain("MONITOR_ROLLED_BACK");
    expect(findings.filter(({ remedy }) => remedy?.includes("that are down"))).toEqual([]);
    expect(incidents?.map(({ code, action }) => [code, action.command])).toContainEqual([
      "MONITOR_ROLLED_BACK",
      "microceph cluster recover --rolled-back",
    ]);
    expect(JSON.stringify({ findings, incidents })).not.toContain("--monitors-from-osds");
  });

  it("changes nothing without confirmation, or on the wrong host", async () => {
    expect(await cluster.run("n1", ...recover, "--dry-run")).toContain("NOT recovered");
    expect((await cluster.cli("n1", ...recover)).stderr).toContain("[RECOVERY_UNCONFIRMED]");
    const elsewhere = await cluster.cli("n2", ...recover, "--yes-i-really-mean-it");
    expect(elsewhere.stderr).toContain("run the command on n1");
    const rebuild = await cluster.cli(
      "n2",
      "cluster",
      "recover",
      "--monitors-from-osds",
      "--yes-i-really-mean-it",
    );
    expect(rebuild.stderr).toContain("run: microceph cluster recover --rolled-back");
    expect(monitorStores()).toEqual(["ceph-n1"]);
  });

  it("gets its newest data back, although its daemon is killed during the recovery", async () => {
    const started = await lab.api("n1", "POST", "/1.0/cluster/recovery/rollback", { confirm: true });
    const { id } = (started.body as { metadata: { id: string } }).metadata;
    await lab.waitFor(
      "the old store to be moved aside",
      async () => monitorStores().includes("ceph-n1.aside-1"),
      minutes(1),
    );
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    const job = await lab.waitFor(
      "the recovery to end",
      async (note) => {
        const now = (await lab.get("n1", `/1.0/jobs/${id}`)) as { state: string };
        note(now);
        return now.state === "running" ? undefined : now;
      },
      { ...minutes(3), everyMs: 1_000 },
    );
    expect(job).toMatchObject({ state: "success" });
    await placementGroupsClean();
    expect(await cluster.object("n1", "data", "changed")).toBe("after the snapshot");
    expect(await cluster.object("n2", "later", "new")).toBe("in a pool that the snapshot lacks");
    expect((await cluster.ceph("n1", "auth", "get-key", "client.app")).trim()).toBe(userKey.trim());
    for (const host of hosts) await conditionCleared(lab, host, "MONITOR_ROLLED_BACK");
  });

  it("keeps its decisions, makes new ones, and has a whole replica on the rolled-back disk", async () => {
    for (const host of hosts) {
      expect((await cluster.journal(host)).map(({ id }) => id).slice(0, recorded.length), host).toEqual(
        recorded,
      );
    }
    await cluster.run("n1", "enable", "mds", "--target", "n2");
    await lab.waitFor(
      "the metadata server on n2",
      async () => cluster.daemons("n2").has("mds.n2"),
      minutes(1),
    );
    await lab.kill("n2", "all");
    await cluster.ceph("n1", "osd", "down", osdOfN2);
    expect(await cluster.object("n1", "data", "changed")).toBe("after the snapshot");
    expect(await cluster.object("n1", "later", "new")).toBe("in a pool that the snapshot lacks");
  });
});
