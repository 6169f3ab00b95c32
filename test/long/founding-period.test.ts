// Machines join unattended only while the cluster has nothing to lose.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { useVersion } from "#test/lab/support/released.ts";
import { addUser } from "#test/lab/support/smb-client.ts";
import { onTerminal } from "#test/lab/support/terminal.ts";

let lab: Lab;
let cluster: LabCluster;
const soon = { timeout: 90_000, interval: 300 };
const admissionOn = async (node: string) => (await lab.mesh(node)).cluster?.admission;
const ended = { mode: "approve", until: null };

labSuite("three founders and a fourth machine", () => {
  const trio = ["n1", "n2", "n3"];
  beforeAll(async () => {
    lab = await Lab.up("founding", { nodes: 3 });
    cluster = new LabCluster(lab);
  });
  afterAll(() => lab?.down());

  it("admits a machine unattended although the cluster has disks and the pool .mgr", async () => {
    await cluster.formedWithDisks(trio);
    await expect.poll(() => cluster.run("n1", "pool", "list"), soon).toContain(".mgr");
    await lab.add("n4");
    await expect.poll(async () => (await lab.mesh("n4")).self.state, soon).toBe("member");
    await cluster.formed([...trio, "n4"]);
    expect(await admissionOn("n1")).toMatchObject({ mode: "auto", isFounding: true });
  });

  it("creates nothing after a no, ends the period, and gives advice that removes the machine", async () => {
    const { name: leader } = await cluster.holder("n1");
    const asked = trio.find((node) => node !== leader) ?? "";
    const answers = { "the password": "a secret phrase", "machines yours": "nope" };
    const { exitCode, stdout } = await onTerminal(lab, asked, "microceph user add alice", answers);
    expect(exitCode, stdout).not.toBe(0);
    for (const node of [...trio, "n4"]) expect(stdout).toContain(`${node}  ${(await lab.node(node)).ip}`);
    expect(stdout).toContain("nope");
    expect(stdout).not.toContain("a secret phrase");
    expect(await admissionOn(leader)).toEqual(ended);
    expect(JSON.parse(await cluster.run(asked, "user", "list", "--format", "json"))).toEqual([]);

    const repeated = await onTerminal(lab, leader, "microceph pool create data", answers);
    expect(repeated.stdout).toContain("[CONSENT_NEEDED]");

    const [, advice = ""] = /`(microceph cluster remove [^`]+)`/.exec(stdout.replaceAll(/\s+/g, " ")) ?? [];
    const removal = await onTerminal(lab, asked, advice.replace("NAME", "n4"));
    expect(removal.exitCode, removal.stdout).toBe(0);
    await cluster.removed("n4");
    const confirmed = await onTerminal(lab, asked, "microceph user add alice", {
      ...answers,
      "machines yours": "y",
    });
    expect(confirmed).toMatchObject({ exitCode: 0, stdout: expect.stringContaining("machines yours") });
    expect(confirmed.stdout).not.toContain("n4");
  });
});

labSuite("a cluster of one machine", () => {
  async function bootstrap(): Promise<void> {
    lab = await Lab.up("founding-one", { nodes: 1, steps: true });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "waitready", "--timeout", "120");
  }
  afterEach(async () => {
    useVersion("current");
    await lab?.down();
  });

  it("gives no key to a machine whose automatic admission was unfinished, until it is approved", async () => {
    await bootstrap();
    await lab.add("n2", { bare: true });
    // n2 answers hellos, but dies before it has stored the claim.
    await lab.cut("n2");
    await lab.start("n2");
    await lab.crashAtStep("n2", /^store: .*lifecycle/);
    await lab.heal("n2");
    const admissions = async () =>
      (await cluster.journal("n1")).filter(({ kind }) => kind === "member.admit").map(({ state }) => state);
    await expect.poll(() => lab.crashedAt("n2"), soon).toBeDefined();
    expect((await admissions()).sort()).toEqual(["done", "open"]);

    // The API alone ends the period, without the CLI's help.
    const reply = await lab.api("n1", "POST", "/1.0/users", { name: "alice", password: "a secret phrase" });
    expect(reply.status, JSON.stringify(reply.body)).toBe(200);
    expect((await admissions()).sort()).toEqual(["abandoned", "done"]);

    await lab.start("n2");
    await cluster.waitsForApproval("n1", "n2");
    await cluster.run("n1", "mesh", "approve", "n2");
    await cluster.formed(["n1", "n2"]);
  });

  it("ends the period for a pool that Ceph's own tool has created, but keeps the owner's own choice", async () => {
    await bootstrap();
    await cluster.ceph("n1", "osd", "pool", "create", "data", "1");
    await expect.poll(() => admissionOn("n1"), soon).toEqual(ended);

    await cluster.run("n1", "mesh", "admission", "auto");
    await addUser(lab, "n1", "alice");
    await lab.add("n2");
    await expect.poll(async () => (await lab.mesh("n2")).self.state, soon).toBe("member");
    expect(await admissionOn("n1")).toEqual({ mode: "auto", until: expect.any(String) });
  });

  it("ends the period at the update from 0.4.0, if the cluster has a user", async () => {
    useVersion("8dd7795");
    await bootstrap();
    await lab.run("n1", ["microceph", "user", "add", "alice"], { ...minutes(1), input: "a secret phrase\n" });
    expect(await admissionOn("n1")).toMatchObject({ mode: "auto" });
    useVersion("current");
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await expect.poll(() => admissionOn("n1"), soon).toEqual(ended);
  });
});
