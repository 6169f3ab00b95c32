// Checks every view of the web page with axe-core, healthy and broken, on a desktop and a phone, and in both themes.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "../lab/support/cluster.ts";
import { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";
import { addUser } from "../lab/support/smb-client.ts";
import { WebPage } from "../lab/support/web-page.ts";

labSuite("the views of the web page", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let web: WebPage;

  beforeAll(async () => {
    lab = await Lab.up("page-views", { nodes: 1 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    [web] = await Promise.all([WebPage.open(lab, "n1"), cluster.run("n1", "disk", "add", "loop,1G,3")]);
    await addUser(lab, "n1", "alice");
    await cluster.run(
      "n1",
      "share",
      "create",
      "Holiday photos and films of the whole family",
      "--quota",
      "500M",
    );
  });
  afterEach(({ task }) => web.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("has no serious issue in a healthy cluster on a desktop and a phone, and loads nothing from other servers", async () => {
    const origins = new Set<string>();
    web.page.on("request", (request) => origins.add(new URL(request.url()).origin));
    await web.page.reload();
    await web.sees("The cluster is healthy", web.page, minutes(2).deadlineMs);
    await web.sees("Keep a copy outside the cluster", web.card("Next steps"));
    await web.inspectViews("healthy");
    await web.use("phone", "light");
    await web.inspectViews("healthy-phone");
    expect([...origins]).toEqual([new URL(web.page.url()).origin]);
  });

  it("has no serious issue with a stopped disk in the dark theme, and predicts no loss of data", async () => {
    await cluster.run("n1", "disk", "stop", String((await lab.cephStatus("n1")).disks[0]?.osd));
    await web.sees("was stopped by an operator");
    await web.use("desktop", "dark");
    await web.go("Overview");
    await web.sees("If one more disk fails, access can pause, but no data is lost", web.card("Protection"));
    await web.inspectViews("broken");
    await web.use("phone", "dark");
    await web.inspectViews("broken-phone");
  });

  it("shows nothing as healthy once its node is silent", async () => {
    await lab.kill("n1", "daemon");
    await web.sees("Health is unknown");
    expect(await web.page.title()).toBe("Unknown · microceph");
    expect(await web.page.locator("main .badge").filter({ visible: true }).count()).toBe(0);
    await web.inspect("unknown");
  });
});
