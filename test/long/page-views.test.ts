// Checks every view of the web page with axe-core, healthy and broken, on a desktop and a phone, and in both themes.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { pageCalls } from "#features/admin/page-server/page-calls.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const privateFile = "divorce-papers.txt";
const repository = "/mnt/usb/backups";

rootSuite("the views of the web page", "block devices", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let web: WebPage;
  let host: BackupHost;

  const inspectBothWidths = async (name: string): Promise<void> => {
    await web.use("phone", "light");
    await web.inspect(`${name}-phone`);
    await web.use("desktop", "light");
    await web.inspect(name);
  };
  const signInAt = async (node: string, Name: string): Promise<void> => {
    await web.page.goto(`https://${(await lab.node(node)).ip}:7445`);
    await web.fill({ Name, Password: "a long test password" });
    await web.button("Sign in").click();
    await web.sees(`Served by ${node}`);
  };

  beforeAll(async () => {
    lab = await Lab.up("page-views", { nodes: 1, admission: "approve" });
    cluster = new LabCluster(lab);
    host = new BackupHost(lab, "n1");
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

  it("shows who is connected by SMB and NFS, with their open files", async () => {
    await web.use("desktop", "light");
    await web.go("Clients");
    await web.sees("Nobody is connected by SMB or NFS");
    await lab.add("n9", { bare: true });
    const [{ ip: server }, { ip: laptop }] = [await lab.node("n1"), await lab.node("n9")];
    // libnfs speaks only NFS 4.0.
    await cluster.run("n1", "enable", "nfs", "--cluster-id", "shares", "--v4-min-version", "0");
    await cluster.run("n1", "share", "create", "family", "--smb", "--nfs", "--client", laptop);
    const smb = new SmbClient(lab, "n9", server);
    await smb.write("alice", "family", privateFile, "x".repeat(4 << 20));
    await (await smb.connect("alice", "family"))(`open ${privateFile}`);
    // The pipe fills up, so the copy stays in progress.
    const copy = 'until nfs-cat "$0" | { head -c1 | grep -q x && sleep 900; }; do sleep 1; done';
    const url = `nfs://${server}/family/${privateFile}?version=4`;
    await lab.run("n9", ["sh", "-c", 'setsid sh -c "$0" "$1" >/dev/null 2>&1 </dev/null &', copy, url]);
    await web.sees(`family/${privateFile} Open for writing`, web.row("alice"));
    await web.sees(laptop, web.row("SMB on n1"));
    await web.sees(laptop, web.row("NFS on n1"));
    await inspectBothWidths("sessions");
  });

  it("answers the daily questions on the overview, and shows a failed request as unknown", async () => {
    await web.go("Overview");
    await web.sees("All 2 available", web.card("Shares"));
    await web.sees("1 computer is connected", web.card("Shares"));
    await web.sees("None yet", web.card("Last backup"));
    await web.sees("How long the space lasts is not known yet", web.card("Free space"));
    await host.attachDisk("1G");
    await host.sh(`microceph backup target add usb ${repository}`);
    await host.useCheapKey(repository);
    await host.sh("microceph backup run");
    await web.sees(/^(?:Just now|\d minutes? ago)$/, web.card("Last backup"));
    await inspectBothWidths("daily");
    await web.page.route("**/call", (route) =>
      ["shares", "backupTargets"].includes(route.request().postDataJSON().name)
        ? route.abort()
        : route.continue(),
    );
    for (const card of ["Shares", "Last backup"]) await web.sees(/^Unknown$/, web.card(card));
    await web.inspect("daily-unknown");
    await web.page.unrouteAll({ behavior: "wait" });
  });

  it("names an approved node in the history, and shows each node's load", async () => {
    await web.go("Nodes");
    await lab.add("n2");
    await web.button("Approve n2").click();
    await web.submit();
    await cluster.formed(["n1", "n2"]);
    await web.sees(/^\d+ % of \d+ cores?$/, web.row("n2", "Processor and memory"));
    await inspectBothWidths("load");
    await web.go("History");
    await web.sees("Approve n2", web.card("What people did"));
  });

  it("shows on another member why a job failed, with lines of the log", async () => {
    await host.sh(`mv ${repository} ${repository}.away`);
    await host.refusal("microceph backup run");
    const { id, error } = await host.ended("backup.run");
    await host.sh(`mv ${repository}.away ${repository}`);
    const prefix = id.slice(0, 8);
    expect(await cluster.run("n2", "jobs", "list", "--target", "all")).toMatch(new RegExp(`n1 .*${prefix}`));
    const shown = await cluster.run("n2", "jobs", "show", prefix);
    expect(shown).toContain(error?.message);
    expect(shown).toMatch(new RegExp(`Log of n1:\n(?:.*\n)*.*Z job failed job="${id}"`));
    await signInAt("n2", "admin");
    await web.sees("Last attempt failed", web.card("Last backup"));
    await web.inspect("daily-failed");
    await web.go("History");
    await web.button("Show details", web.row("Backup run on n1", "Failed jobs")).waitFor();
    await inspectBothWidths("failed-jobs");
    await web.button("Show details", web.row("Backup run on n1", "Failed jobs")).click();
    await web.dialog.getByText("Lines of the log").click();
    await web.sees(`job failed job="${id}"`, web.dialog);
    await inspectBothWidths("failed-job");
    await host.sh("microceph backup run");
  });

  it("gives a viewer no file name and no line of a log, by any route", async () => {
    await host.sh(
      `microceph find divorce; echo 'a long test password' | microceph account add erin --role viewer`,
    );
    expect(JSON.stringify(await host.jobs())).toContain(privateFile);
    await web.button("Sign out").click();
    await web.button("Sign in").waitFor();
    await signInAt("n2", "erin");
    const { id } = await host.ended("backup.find");
    const ask = (name: string, input: object = {}): Promise<string> => {
      const body = JSON.stringify(JSON.stringify({ name, input, target: "n1" }));
      const headers = `{ "content-type": "application/json", authorization: "Bearer " + localStorage.session }`;
      return web.page.evaluate(
        `fetch("/call", { method: "POST", headers: ${headers}, body: ${body} }).then((answer) => answer.text())`,
      );
    };
    const inputs: Record<string, unknown> = { id, name: "family", subject: "smb", target: "family" };
    for (const [name, { role, fields }] of Object.entries(pageCalls)) {
      if (role !== "viewer") continue;
      const input = Object.fromEntries(fields.map((field) => [field, inputs[field]]));
      expect(await ask(name, input), name).not.toMatch(/divorce|job failed/);
    }
    expect(await ask("job", { id })).toContain("backup.find");
    for (const name of ["shareSessions", "jobLog", "nodeLogs", "problemReport", "findFiles", "events"])
      expect(await ask(name), name).toContain("PERMISSION_DENIED");
    expect(await web.page.evaluate("fetch('/1.0/events').then(({ status }) => status)")).toBe(404);
    await web.go("Clients");
    await web.sees("Only an administrator can see who is connected");
    await web.page.goto(`https://${(await lab.node("n1")).ip}:7445`);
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
