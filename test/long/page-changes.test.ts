// Each change of the page is repeated, and made on an object that is gone. The page's message and the history must
// agree with the cluster's state. The tests run in order.
import { afterAll, beforeAll, expect, it } from "vitest";
import { password, TrialRun } from "#test/lab/support/changes/trial-run.ts";
import { finalGroup, keptShare, lastGroup } from "#test/lab/support/changes/trials.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("the changes of the web page", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let run: TrialRun;

  beforeAll(async () => {
    lab = await Lab.up("page-changes", { nodes: 1, admission: "approve" });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,2G,3");
    run = await TrialRun.prepare(cluster, ["n1"]);
  });
  afterAll(async () => {
    run?.webhook[Symbol.dispose]();
    await lab?.down();
  });

  it("reports what a request, its repetition and a request for a missing object have done", () =>
    run.inAllGroups(1));

  it("does the same for nodes and disks", () => run.tryWhileOn(lastGroup(run.scene)));

  it("reports a cancelled backup as cancelled, and the cancellation as done", async () => {
    const cancel = async ({ id }: { readonly id: string }): Promise<void> =>
      expect
        .soft(await run.page.change("cancelJob", { id }, run.scene.host))
        .toMatchObject({ kind: "changed" });
    expect(await run.page.change("runBackup", { name: "nas" }, run.scene.host, cancel)).toMatchObject({
      kind: "cancelled",
    });
  });

  it("gives commands the same outcomes", async () => {
    expect
      .soft(
        await cluster.cli(
          run.pageHost,
          "share",
          "create",
          keptShare,
          "--user",
          "bob",
          "--no-vip",
          "--recycle-bin",
          "7d",
        ),
      )
      .toMatchObject({
        exitCode: 0,
        stderr: expect.stringContaining("already exists"),
      });
    expect
      .soft(await cluster.cli(run.pageHost, "share", "empty-bin", keptShare, "--yes-i-really-mean-it"))
      .toMatchObject({ exitCode: 0, stdout: `The recycle bin of ${keptShare} is already empty.\n` });
    const restore = ["backup", "restore", `share:${keptShare}`, "--from", "nas", "--as", "Fotos Copía 1"];
    expect.soft(await cluster.cli(run.pageHost, ...restore)).toMatchObject({
      exitCode: 4,
      stderr: expect.stringContaining("nothing was restored"),
    });
  });

  it("records the password changes of a share's user, but no unknown name", async () => {
    const change = (name: string, current_password: string): Promise<unknown> =>
      run.page.post("/share-password", { name, current_password, password: "a password of his own" });
    await expect(change("bob", "not his password")).rejects.toMatchObject({ code: "PASSWORD_WRONG" });
    await expect(change("mistyped", password)).rejects.toMatchObject({ code: "PASSWORD_WRONG" });
    await change("bob", password);
    expect(
      (await run.page.ask("activity")).filter(({ account }) => account === "(share user)"),
    ).toMatchObject([
      { subject: expect.stringMatching(/^bob from /), outcome: "failed" },
      { subject: expect.stringMatching(/^bob from /), outcome: "done" },
    ]);
  });

  it("reports the changes that interrupt the services", () => run.tryWhileOn(finalGroup(run.scene)));

  it("has recorded each outcome with its reason", () => run.expectHistory());
});
