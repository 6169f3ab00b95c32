// A year without a terminal: after one `microceph ui`, everything that the owner of three hosts does happens in a browser.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { webhookServer } from "#test/lab/support/alert-receivers.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";
import { pidOf } from "#test/lab/support/supervised.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const three = ["n1", "n2", "n3"];
const client = "n9";
const healthy = "The cluster is healthy: 3 nodes and 3 disks are working.";
const longMs = minutes(2).deadlineMs;
const patiently = { timeout: longMs, interval: 1000 };

rootSuite("a year on the web page", "block devices", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let web: WebPage;
  let smb: SmbClient;
  let receiver: Awaited<ReturnType<typeof webhookServer>>;

  const tabTitle = (): Promise<string> => web.page.title();
  const tabIcon = (): Promise<string | null> => web.page.locator("link[rel=icon]").getAttribute("href");

  beforeAll(async () => {
    lab = await Lab.up("page", { nodes: 1, admission: "approve" });
    cluster = new LabCluster(lab);
    await lab.add(client, { bare: true });
    [web, receiver] = await Promise.all([WebPage.open(lab, "n1", client), webhookServer(lab, client)]);
  });
  afterEach(({ task }) => web.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    receiver?.[Symbol.dispose]();
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("signs in with a password, starts a cluster, and approves nodes by their four words", async () => {
    await web.signInAgain();
    await web.button("Start a cluster on this node").click();
    await web.sees("The cluster has no disks yet");
    for (const node of ["n2", "n3"]) await lab.add(node);
    for (const node of ["n2", "n3"]) {
      await web.button(`Approve ${node}`).click();
      const words = await web.dialog.locator(".figure").innerText();
      expect(await cluster.run(node, "mesh", "fingerprint")).toContain(words);
      await web.submit();
    }
    await cluster.formed(three);
    await cluster.seated("n1", 3);
  });

  it("adds a disk in each node", async () => {
    const disks: string[] = [];
    for (const node of three) disks.push(...(await lab.disk(node, "2G")));
    await web.go("Disks");
    for (const [at, node] of three.entries()) {
      await web.button(`Add ${disks[at]} in ${node}`).click();
      await web.submit();
    }
    await web.go("Overview");
    await web.sees(healthy, web.page, longMs);
    expect(await tabTitle()).toBe("Healthy · microceph");
  });

  it("creates a share at a virtual IP, with its first user", async () => {
    await web.go("Shares");
    await web.button("New share").click();
    const password = passwordOf("alice");
    await web.fill({
      "Share name": "family",
      "User name": "alice",
      Password: password,
      "Repeat the password": password,
    });
    const virtualIp = await web.dialog.getByLabel("Virtual IP").inputValue();
    await web.submit();
    await web.sees("smb://", web.dialog);
    await web.inspect("share-connect");
    smb = new SmbClient(lab, client, virtualIp.split("/")[0] ?? "");
    await smb.write("alice", "family", "letter.txt", "the only copy");
  });

  it("adds an alert channel, and tests it", async () => {
    await web.go("Alerts");
    await web.button("Add a channel").first().click();
    await web.dialog.getByLabel("Send by").selectOption("webhook");
    await web.fill({ Name: "chat", Address: receiver.url });
    await web.submit();
    await web.button("Test chat").click();
    await expect.poll(() => receiver.seen.map(({ event }) => event), patiently).toContain("test");
  });

  it("restores a deleted file", async () => {
    await web.takeSnapshot("family");
    await smb.run("alice", "family", "rm letter.txt");
    await web.restore("letter.txt");
    expect(await smb.read("alice", "family", "letter.txt")).toBe("the only copy");
  });

  it("reports a failed disk in the tab and by an alert", async () => {
    await web.go("Overview");
    await web.sees(healthy, web.page, longMs);
    const healthyIcon = await tabIcon();
    const { osd, path } = (await lab.cephStatus("n1")).disks.find(({ location }) => location === "n2") ?? {};
    await lab.run("n2", ["blkdiscard", "--force", String(path)]);
    process.kill(await pidOf(lab, "n2", `osd.${osd}`), "SIGKILL");
    await lab.disk("n2", "2G");
    await web.sees("in n2 has failed", web.card("Health"));
    expect(await tabTitle()).toBe("Needs attention · microceph");
    expect(await tabIcon()).not.toBe(healthyIcon);
    await web.use("desktop", "dark");
    await web.sees("2 of 3 copies remain");
    await web.inspect("failed-disk");
    await expect.poll(() => JSON.stringify(receiver.seen), patiently).toContain("in n2 has failed");
  });

  it("replaces the disk by the incident's button", async () => {
    await web.button("Replace disk").click();
    await web.sees("1 node can fail without an interruption", web.dialog);
    await web.inspect("disk-replace");
    const osd = /\d+/.exec(await web.dialog.getByRole("heading").innerText())?.[0];
    await web.confirm(`replace disk ${osd}`);
    await web.use("desktop", "light");
    await web.sees(healthy, web.page, longMs);
    await web.sees("1 node can fail");
    await web.inspect("healthy");
  });

  it("carries on at another node when the page's own host is lost", async () => {
    await lab.kill("n1", "all");
    await lab.cut("n1");
    await web.sees("Health is unknown");
    expect(await tabTitle()).toBe("Unknown · microceph");
    await web.inspect("lost-contact");
    await web.followToNewTab("Continue on n2");
    await web.sees("Served by n2");
    await web.sees("n1 does not answer", web.card("Health"));
    await web.inspect("lost-host");
  });

  it("creates a bucket while a host is down", async () => {
    await web.go("Buckets");
    await web.button("New bucket").click();
    await web.fill({ "Bucket name": "photos", Owner: "alice" });
    await web.submit();
    await web.sees("Secret key", web.dialog);
    const read = (): Promise<string> => smb.read("alice", "family", "letter.txt").catch(String);
    await expect.poll(read, patiently).toBe("the only copy");
  });

  it("shuts the cluster down, and still reports the host that was lost before", async () => {
    await web.go("Updates and power");
    await web.button("Shut down").click();
    await web.sees("n1 cannot be reached", web.dialog);
    await web.confirm("shut down");
    await web.sees("The cluster has stopped", web.dialog);
    await web.inspect("shut-down");
    expect(three.flatMap((node) => [...cluster.daemons(node).keys()])).toEqual([]);
    await web.closeDialog();
    await web.sees("Overview shows how to start it again", web.page, longMs);
    await web.go("Overview");
    await web.sees("n1 does not answer", web.page, longMs);
    await web.sees("The cluster is being shut down");
  });
});
