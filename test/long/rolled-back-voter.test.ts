// The only voter is rolled back to a snapshot. The cluster has no Ceph, so only its decisions are behind.
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  conditionCleared,
  conditionText,
  restoreHost,
  snapshotHost,
} from "#test/lab/support/cloned-hosts.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("the only voter after a rollback", () => {
  const recover = ["cluster", "recover", "--rolled-back", "--yes-i-really-mean-it"];
  let lab: Lab;
  let cluster: LabCluster;

  const decisions = async (host: string): Promise<string[]> =>
    (await cluster.journal(host)).map(({ id, reason }) => `${id} ${reason}`);

  /** Makes the leader record a decision, and waits until these hosts have it. */
  async function decide(voters: string, hosts = ["n1", "n2"]): Promise<void> {
    const before = (await decisions("n1")).length;
    await cluster.run("n1", "mesh", "setting", "set", "voters", voters);
    await lab.waitFor(
      `${hosts.join(" and ")} to have the new decision`,
      async (note) => {
        const journals = await Promise.all(hosts.map((host) => cluster.journal(host)));
        note(journals);
        const isClosed = journals.flat().every(({ state }) => state !== "open");
        return isClosed && journals.every(({ length }) => length > before && length === journals[0]?.length);
      },
      minutes(1),
    );
  }

  async function shareSetting(from: string, to: string, key: string, value: string): Promise<void> {
    await cluster.run(from, "mesh", "setting", "set", key, value);
    const hasIt = async (): Promise<boolean> =>
      JSON.stringify(await lab.get(to, "/1.0/settings")).includes(value);
    await lab.waitFor(`${to} to have ${key}=${value}`, hasIt, minutes(1));
  }

  /** Powers n1 off and restores it to the state that it had before `change`. Returns the decisions before the rollback. */
  async function rollBackOver(change: () => Promise<void>): Promise<string[]> {
    await lab.kill("n1", "all");
    const image = await snapshotHost(lab, "n1");
    await lab.start("n1");
    await cluster.holder("n1");
    await change();
    await lab.kill("n1", "all");
    await restoreHost(lab, "n1", image, "n1");
    return decisions("n2");
  }

  async function recovered(recorded: readonly string[]): Promise<void> {
    for (const host of ["n1", "n2"]) await conditionCleared(lab, host, "VOTER_ROLLED_BACK");
    for (const host of ["n1", "n2"]) {
      expect((await decisions(host)).slice(0, recorded.length), host).toEqual(recorded);
    }
  }

  beforeAll(async () => {
    lab = await Lab.up("voter-back", { nodes: 2 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap", "--defer-ceph");
    await cluster.formed(["n1", "n2"]);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("keeps the decisions and settings that were made since the snapshot", async () => {
    const recorded = await rollBackOver(async () => {
      await decide("n1");
      await shareSetting("n1", "n2", "grace.monitor", "701");
    });
    await lab.start("n1");
    await conditionText(lab, "n2", "VOTER_ROLLED_BACK");

    await lab.kill("n2", "daemon");
    expect((await cluster.cli("n1", ...recover)).stderr).toContain("n2 is unreachable");
    await lab.start("n2");
    await cluster.formed(["n1", "n2"]);
    await cluster.run("n1", ...recover);
    await recovered(recorded);
    expect(JSON.stringify(await lab.get("n1", "/1.0/settings"))).toContain("701");
    await decide("n1,n2");
    await shareSetting("n1", "n2", "grace.monitor", "702");
    await shareSetting("n2", "n1", "grace.service", "703");
  });

  it("keeps them although the voter has made other decisions in isolation", async () => {
    const recorded = await rollBackOver(async () => {
      await decide("n1");
      await decide("n2,n1");
    });
    await lab.partition(["n1"]);
    await lab.start("n1");
    await cluster.holder("n1");
    await decide("n1", ["n1"]);
    await lab.heal();
    await conditionText(lab, "n1", "VOTER_ROLLED_BACK");
    expect(await cluster.run("n1", "cluster", "recover", "--rolled-back", "--dry-run")).toMatch(
      /drop the \d+ decision/,
    );
    await cluster.run("n1", ...recover);
    await recovered(recorded);
  });
});
