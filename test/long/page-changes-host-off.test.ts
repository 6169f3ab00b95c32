// Each change of the page is made while the host of the shares, the backups and the alert server is off. The page's
// message and the history must agree with the cluster's state.
import { afterAll, beforeAll, it } from "vitest";
import { TrialRun } from "#test/lab/support/changes/trial-run.ts";
import { lastGroup } from "#test/lab/support/changes/trials.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("the changes of the web page while a host is off", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let run: TrialRun;

  beforeAll(async () => {
    lab = await Lab.up("page-changes-off", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.formedWithDisks(trio, async () => ["loop,2G,1"]);
    run = await TrialRun.prepare(cluster, trio);
    await cluster.run(run.pageHost, "cluster", "maintenance", "enter", run.scene.host, "--force");
    run.webhook[Symbol.dispose]();
    await lab.kill(run.scene.host, "all");
    const isOff = async (): Promise<true | undefined> => {
      const member = (await lab.mesh(run.pageHost)).members.find(({ name }) => name === run.scene.host);
      return (member?.presence !== "alive" && member?.presence !== "suspect") || undefined;
    };
    await lab.waitFor("the host to count as off", isOff, minutes(2));
  });
  afterAll(async () => {
    run?.webhook[Symbol.dispose]();
    await lab?.down();
  });

  it("reports what happens to nodes and disks", () => run.tryWhileOff(lastGroup({ ...run.scene, round: 2 })));

  it("reports what the other requests have done", () => run.inAllGroups(2));

  it("has recorded each outcome with its reason", () => run.expectHistory());
});
