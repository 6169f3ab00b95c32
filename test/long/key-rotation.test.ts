// A voter is sold. Its monitor's store has every key of Ceph, and it has made a join token. Real etcd and Ceph.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "../../src/api/contract/jobs.ts";
import { LabCluster, minutes } from "../lab/support/cluster.ts";
import { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";

const four = ["n1", "n2", "n3", "n4"];
const text = "what must not be lost";

labSuite("what a removed voter knew", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let [leaver, asked, token] = ["", "", ""];
  let known: readonly string[] = [];

  const keys = async () =>
    (await cluster.cephJson<{ auth_dump: { entity: string; key: string }[] }>(asked, "auth", "ls")).auth_dump;
  const unchanged = async (): Promise<string[]> =>
    (await keys()).flatMap(({ entity, key }) => (known.includes(key) ? [entity] : []));

  beforeAll(async () => {
    lab = await Lab.up("key-rotation", { nodes: 4 });
    cluster = new LabCluster(lab);
    await cluster.holding(four, text);
    leaver = (await cluster.holder("n1")).name;
    asked = four.find((name) => name !== leaver) ?? "";
    await cluster.run(asked, "mesh", "admission", "approve");
    token = (await cluster.run(leaver, "cluster", "add", "later")).trim();
    await cluster.ceph(asked, "auth", "get-or-create", "client.vm");
    known = (await keys()).map(({ key }) => key);
    await cluster.run(asked, "cluster", "remove", leaver, "--revoke");
    await cluster.removed(leaver);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("does not let it join again", async () => {
    await cluster.run(leaver, "cluster", "reset");
    expect((await cluster.cli(leaver, "cluster", "join", token)).stderr).toContain("[TOKEN_REFUSED]");
  });

  it("is replaced by rotate-keys, though the daemon is killed halfway", async () => {
    const osds = async (): Promise<number> =>
      (await unchanged()).filter((one) => one.startsWith("osd.")).length;
    expect(await osds()).toBe(3);
    const interrupted = cluster.cli(asked, "cluster", "rotate-keys").catch(() => undefined);
    await lab.waitFor("the first OSD to have another key", async () => (await osds()) < 3, minutes(3));
    await lab.kill(asked, "daemon");
    await lab.start(asked);
    const job = await lab.waitFor(
      "the rotation to end",
      async (note) => {
        const jobs = (await lab.get(asked, "/1.0/jobs")) as Job[];
        const found = jobs.find(({ kind }) => kind === "cluster.rotate-keys");
        note(found);
        return found?.state !== "running" && found;
      },
      minutes(4),
    );
    await interrupted;
    expect(job).toMatchObject({ error: null, state: "success", result: { left: ["client.vm"] } });
    await cluster.healthy(asked);
    expect(await unchanged()).toEqual(["client.vm"]);
    expect(await cluster.object(asked, "data", "kept")).toBe(text);
  });

  it("is not needed to join by a new token", async () => {
    await cluster.run(leaver, "cluster", "join", (await cluster.run(asked, "cluster", "add", leaver)).trim());
    await cluster.formed(four);
  });
});
