// As the Juju charm does it: members first, Ceph later, then each member's roles.
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster } from "./support/cluster.ts";
import { Lab } from "./support/lab.ts";
import { labSuite } from "./support/lab-suite.ts";

labSuite("a cluster that is founded without Ceph", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const put = (members: object) => lab.api("n1", "PUT", "/1.0/placement", { mode: "reconcile", members });
  const addDisk = (node: string) => cluster.cli(node, "disk", "add", "loop,1G,1");

  beforeAll(async () => {
    lab = await Lab.up("placement", { nodes: 2, admission: "approve" });
    cluster = new LabCluster(lab);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("takes members, and starts no daemon", async () => {
    expect((await cluster.cli("n1", "cluster", "bootstrap", "--defer-ceph", "--v2-only")).exitCode).toBe(2);
    await cluster.run("n1", "cluster", "bootstrap", "--defer-ceph");
    const token = await cluster.run("n1", "cluster", "add", "n2");
    await cluster.run("n2", "cluster", "join", token.trim(), "--defer-ceph");
    await cluster.formed(["n1", "n2"]);
    expect((await lab.api("n2", "GET", "/core/1.0/ready")).status).toBe(200);
    expect(await lab.get("n2", "/1.0/cluster/capabilities")).toEqual({
      supported: [
        "deferred-ceph-bootstrap",
        "ceph-only-bootstrap",
        "declarative-placement",
        "placement-rgw",
        "rgw-bind-address",
      ],
    });
    expect(await lab.get("n2", "/1.0/placement")).toMatchObject({ bootstrap_state: "not_bootstrapped" });
    expect((await put({ n1: { control: true } })).status).toBe(400);
    expect((await addDisk("n1")).stderr).toContain("bootstrap-ceph");
    for (const service of ["rgw", "mon"]) {
      expect((await cluster.cli("n1", "enable", service)).stderr, service).toContain("bootstrap-ceph");
    }
    expect([...cluster.daemons("n1"), ...cluster.daemons("n2")]).toEqual([]);
  });

  it("bootstraps Ceph once, on the member that is named, although that has no vote", async () => {
    const bootstrap = (node: string) =>
      cluster.run("n1", "cluster", "bootstrap-ceph", "--target", node, "--format", "json");
    expect(await bootstrap("n2")).toBe(await bootstrap("n1"));
    expect(await cluster.monitors("n1")).toEqual(["n2"]);
  });

  // Gate: roles
  it("follows a policy, and keeps one of each daemon", async () => {
    expect((await put({ n9: {} })).status).toBe(400);
    expect((await put({ n1: { control: false }, n2: { control: false } })).status).toBe(400);
    const { body } = await put({
      n1: { control: false, storage_eligible: true },
      n2: { control: true, nfs: null },
    });
    const { id } = (body as { metadata: { id: string } }).metadata;
    const ended = await lab.api("n1", "GET", `/1.0/jobs/${id}/wait?timeout=90`, undefined, 100_000);
    const observed = [
      { member: "n1", control: false },
      { member: "n2", control: true },
    ];
    expect(ended.body).toMatchObject({
      metadata: { result: { active: true, bootstrap_target: "n2", observed } },
    });
    expect((await addDisk("n2")).stderr).toContain("[PLACEMENT_REFUSED]");
    expect((await addDisk("n1")).exitCode).toBe(0);
    await lab.api("n2", "DELETE", "/1.0/placement");
    expect((await addDisk("n2")).exitCode).toBe(0);
    const kinds = (node: string) => [...cluster.daemons(node).keys()].map((name) => name.slice(0, 3)).sort();
    expect([kinds("n1"), kinds("n2")]).toEqual([["osd"], ["mds", "mgr", "mon", "osd"]]);
  });
});
