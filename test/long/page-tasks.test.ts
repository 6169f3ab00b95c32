// The routine tasks of the web page on one host with several disks. Stock clients check what each task has done.

import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { S3BucketDetails } from "#features/access/s3/contract.ts";
import { ntHash } from "#features/access/users/nt-hash.ts";
import type { HostState } from "#features/lifecycle/host-updates/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import { makePackage } from "#test/support/release-repository.ts";

const markup = "<img src=x>";
const patiently = { timeout: 60_000, interval: 1000 };

rootSuite("routine tasks on the web page", "block devices", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let web: WebPage;
  let smb: SmbClient;
  let ip = "";

  const passwordFields = (password: string): Record<string, string> => ({
    Password: password,
    "Repeat the password": password,
  });
  const s3cmd = async (access: string, secret: string, ...args: string[]): Promise<string> => {
    const options = [
      "--no-ssl",
      `--host=${ip}`,
      `--host-bucket=${ip}`,
      `--access_key=${access}`,
      `--secret_key=${secret}`,
    ];
    const { stdout, stderr } = await lab.exec("n1", ["s3cmd", ...options, ...args], minutes(1));
    return `${stdout}${stderr}`;
  };

  const jobs = async (): Promise<Job[]> => (await lab.get("n1", "/1.0/jobs")) as Job[];
  /** Submits the dialog. As soon as a job runs, the tab is closed and the daemon is killed. Waits for the job's end. */
  const submitAndVanish = async (): Promise<void> => {
    const isRunning = async (): Promise<boolean> => (await jobs()).some(({ state }) => state === "running");
    await web.dialog.locator("[type=submit]").click();
    await expect.poll(isRunning, { timeout: 60_000, interval: 100 }).toBe(true);
    await web.closeTab(async () => {
      expect(await isRunning()).toBe(true);
      await lab.kill("n1", "daemon");
      await lab.start("n1");
      await expect.poll(isRunning, { timeout: 240_000, interval: 1000 }).toBe(false);
    });
    expect((await jobs()).flatMap(({ error }) => error ?? [])).toEqual([]);
  };

  beforeAll(async () => {
    lab = await Lab.up("page-tasks", { nodes: 1, admission: "approve" });
    cluster = new LabCluster(lab);
    ip = (await lab.node("n1")).ip;
    smb = new SmbClient(lab, "n1", ip);
    await cluster.run("n1", "cluster", "bootstrap");
    [web] = await Promise.all([
      WebPage.open(lab, "n1"),
      lab.disk("n1", "1G", 3).then((disks) => cluster.run("n1", "disk", "add", ...disks)),
    ]);
  });
  afterEach(({ task }) => web.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("creates the gateway, the owner and the first bucket although the tab closes and the daemon dies", async () => {
    await web.go("Buckets");
    await web.inspect("buckets-empty");
    await web.button("New bucket").click();
    await web.fill({ "Bucket name": "photos", Owner: markup });
    await submitAndVanish();
    expect(await lab.get("n1", "/1.0/s3/buckets")).toMatchObject([{ name: "photos", owner: markup }]);
  });

  it("creates a bucket again, shows its owner's name as text, and replaces a key", async () => {
    await web.go("Buckets");
    await web.button("New bucket").click();
    await web.fill({ "Bucket name": "My Photos", Owner: markup });
    expect(await web.trySubmit()).toContain("lowercase letters");
    await web.fill({ "Bucket name": "photos" });
    await web.submit();
    await web.button("Show the secret key").click();
    await web.inspect("keys");
    const [endpoint, access = "", secret = ""] = await web.dialog.locator("code").allInnerTexts();
    expect(endpoint).toContain(ip);
    await web.page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await web.button("Copy the secret key").click();
    await expect.poll(() => web.page.evaluate("navigator.clipboard.readText()"), patiently).toBe(secret);
    expect(await s3cmd(access, secret, "put", "/etc/passwd", "s3://photos/note")).toContain("upload:");
    await web.button("New key").click();
    await web.button(`Remove the key ${access}`).click();
    await web.confirm("remove key");
    await expect.poll(() => s3cmd(access, secret, "ls"), patiently).toContain("InvalidAccessKeyId");
    await web.sees(markup, web.card("Your buckets"));
    expect(await web.page.locator("img").count()).toBe(0);
  });

  it("leaves no owner behind when a bucket is refused", async () => {
    await web.button("New bucket").click();
    await web.fill({ "Bucket name": "photos", Owner: "bob" });
    expect(await web.trySubmit()).toContain("NAME_TAKEN");
    expect(await lab.get("n1", "/1.0/s3/users")).toEqual([{ name: markup }]);
  });

  it("sets a bucket's quota, and deletes the bucket and its owner", async () => {
    await web.choose("photos", "Quota and versions");
    await web.fill({ Quota: "500" });
    expect(await web.trySubmit()).toContain("with a unit");
    await web.fill({ Quota: "500 MiB" });
    await web.submit();
    expect(((await lab.get("n1", "/1.0/s3/buckets/photos")) as S3BucketDetails).quota_bytes).toBe(
      500 * 2 ** 20,
    );
    await web.choose("photos", "Delete");
    await web.sees("The bucket contains 1 object");
    await web.dialog.getByText("Delete all objects").click();
    await web.confirm("delete photos and its objects");
    await web.sees("No buckets yet");
    await web.choose(`the owner ${markup}`, "Remove");
    await web.confirm(`remove ${markup}`);
    expect(await lab.get("n1", "/1.0/s3/users")).toEqual([]);
  });

  it("adds the first user only with a share, although the tab closes and the daemon dies", async () => {
    const password = passwordOf("carol");
    await web.go("Shares");
    await web.button("New share").click();
    await web.fill({ "Share name": "not/a/name", "User name": "carol", ...passwordFields(password) });
    expect(await web.trySubmit()).toContain("must start with a letter");
    expect(await lab.get("n1", "/1.0/users")).toEqual([]);
    await web.fill({ "Share name": "first" });
    await submitAndVanish();
    await smb.write("carol", "first", "note", "from carol");
    const store = "/var/lib/microceph/state.db";
    const count = (text: string): Promise<string> =>
      lab.run("n1", ["sh", "-c", 'cat "$0"* | grep -acF "$1" || true', store, text]);
    expect(Number(await count('"newUser":"carol"'))).toBeGreaterThan(0);
    for (const secret of [password, ntHash(password)]) expect(Number(await count(secret))).toBe(0);
    expect(await cluster.ceph("n1", "config-key", "ls")).not.toContain("pending-nt-hash");
    await cluster.run("n1", "share", "remove", "first");
    await cluster.run("n1", "user", "remove", "carol");
  });

  it("creates users and a share, and changes who may write to it", async () => {
    await web.go("Share users");
    for (const user of ["alice", "bob"]) {
      await web.button("New user").click();
      await web.fill({ "User name": user, ...passwordFields(passwordOf(user)) });
      await web.submit();
    }
    await web.go("Shares");
    await web.button("New share").click();
    await web.fill({ "Share name": "family", Quota: "100 MiB" });
    for (const user of ["alice", "bob"]) await web.dialog.getByLabel(user).selectOption("No access");
    expect(await web.trySubmit()).toContain("at least one user");
    await web.dialog.getByLabel("alice").selectOption("Read and write");
    await web.inspect("share-new");
    await web.submit();
    await web.closeDialog();
    await smb.write("alice", "family", "note", "from alice");
    expect(await smb.try("bob", "family", "ls")).toContain("NT_STATUS_ACCESS_DENIED");
    await web.choose("family", "Edit");
    await web.dialog.getByLabel("bob").selectOption("Read only");
    // A request for the users that fails while the form is open must not open the share to everybody.
    await web.page.context().setOffline(true);
    await web.page.evaluate("document.dispatchEvent(new Event('visibilitychange'))");
    await web.sees("Health is unknown");
    await web.page.context().setOffline(false);
    await web.submit();
    expect(await smb.read("bob", "family", "note")).toBe("from alice");
    expect(await smb.try("bob", "family", "mkdir new")).toContain("NT_STATUS_ACCESS_DENIED");
    expect(await lab.get("n1", "/1.0/shares/family")).toMatchObject({
      all_users: false,
      users: ["alice"],
      quota_bytes: 100 * 2 ** 20,
    });
  });

  it("shows a new user as a change of only the shares that admit that user", async () => {
    await cluster.run("n1", "share", "create", "everybody", "--all-users", "true");
    // The gateway cannot write its configuration, so the change stays in progress.
    const config = "/var/lib/microceph/data/smb/samba/smb.conf";
    await lab.run("n1", ["sh", "-ec", `mv ${config} ${config}.aside; mkdir ${config}`]);
    try {
      await lab.exec("n1", ["microceph", "user", "add", "dave"], {
        ...minutes(1),
        input: `${passwordOf("dave")}\n`,
      });
      await web.go("Shares");
      await web.sees("Applying changes", web.row("everybody"));
      await web.sees(/^\s*Available$/, web.row("family"));
      await web.inspect("shares-applying");
      const list = await cluster.run("n1", "share", "list");
      expect(list).toMatch(/everybody .*SMB: applying changes/);
      expect(list).toMatch(/family .*served/);
    } finally {
      await lab.run("n1", ["sh", "-ec", `rmdir ${config}; mv ${config}.aside ${config}`]);
    }
    await web.sees(/^\s*Available$/, web.row("everybody"), 120_000);
    await smb.write("dave", "everybody", "note", "from dave");
    await cluster.run("n1", "share", "remove", "everybody");
  });

  it("removes an error when the same action has succeeded", async () => {
    const fillUser = async (name: string): Promise<void> => {
      await web.button("New user").click();
      await web.fill({ "User name": name, ...passwordFields(passwordOf(name)) });
    };
    await web.go("Share users");
    await fillUser("dave");
    // The refusal arrives after the dialog was closed, so it becomes a notification.
    const closed = Promise.withResolvers<void>();
    await web.page.route("**/call", (route) => closed.promise.then(() => route.continue()));
    await web.dialog.locator("[type=submit]").click();
    await web.closeDialog();
    closed.resolve();
    const error = web.page.locator(".toast.error");
    await web.sees("already exists", error);
    await web.page.unrouteAll({ behavior: "wait" });
    await cluster.run("n1", "user", "remove", "dave");
    await fillUser("dave");
    await web.submit();
    expect(await error.count()).toBe(0);
    await cluster.run("n1", "user", "remove", "dave");
  });

  it("changes a password, and removes a user", async () => {
    await web.go("Share users");
    await web.choose("alice", "Change password");
    await web.fill(passwordFields("another password"));
    await web.submit();
    expect(await smb.try("alice", "family", "ls", "another password")).toContain("note");
    await web.choose("bob", "Remove");
    await web.confirm("remove bob");
    expect(await smb.try("bob", "family", "ls")).toContain("NT_STATUS_LOGON_FAILURE");
  });

  it("shows an NFS export that is not a share, and removes the export and the share", async () => {
    await web.go("Shares");
    const folder = await lab.api(
      "n1",
      "POST",
      "/1.0/file-systems/shares/folders",
      { folder: "older" },
      60_000,
    );
    expect(folder.status).toBe(200);
    const request = { pseudo_path: "/older", fs: "shares", path: "/volumes/older", clients: [ip] };
    await cluster.run("n1", "enable", "nfs", "--cluster-id", "older");
    expect((await lab.api("n1", "POST", "/1.0/nfs/exports", request, 60_000)).status).toBe(200);
    await web.sees(`${ip}:/older`, web.card("Other NFS exports"));
    await web.inspect("exports");
    await web.choose("/older", "Remove");
    await web.confirm("remove /older");
    expect(await lab.get("n1", "/1.0/nfs/exports")).toEqual([]);
    await web.choose("family", "Remove");
    await web.dialog.getByText("Delete the files").click();
    await web.confirm("delete family");
    await web.sees("No shares yet");
  });

  it("refuses to remove a disk that is needed, and removes it once a used disk is erased and added", async () => {
    const osd = (await lab.cephStatus("n1")).disks[0]?.osd;
    await web.go("Disks");
    await web.choose(`disk ${osd}`, "Remove");
    await web.sees("The other disks cannot hold all copies", web.dialog);
    expect(await web.button("Remove disk").isDisabled()).toBe(true);
    await web.inspect("disk-needed");
    await web.closeDialog();
    const [disk = ""] = await lab.disk("n1", "1G");
    await lab.run("n1", ["mkswap", disk]);
    await web.sees(/swap/, web.row(disk, "Other disks"));
    await web.button(`Add ${disk} in n1`).click();
    await web.sees(`Everything on ${disk} will be lost`);
    expect(await web.dialog.innerText()).not.toContain("file of 4 GiB");
    await web.confirm(`erase ${disk.split("/").at(-1)}`);
    await cluster.healthy("n1", minutes(2));
    await web.choose(`disk ${osd}`, "Remove");
    await web.sees("All data is available", web.dialog);
    await web.confirm(`remove disk ${osd}`);
    expect(await cluster.cephJson<number[]>("n1", "osd", "ls")).not.toContain(osd);
  });

  it("repairs a damaged copy and acknowledges a crash, by the incidents' buttons", async () => {
    await web.go("Overview");
    await cluster.ceph("n1", "config", "set", "osd", "bluestore_debug_inject_read_err", "true");
    const pool = "cephfs.shares.data";
    await cluster.put("n1", pool, "note", "intact");
    const { pgid, acting } = await cluster.cephJson<{ pgid: string; acting: number[] }>(
      "n1",
      "osd",
      "map",
      pool,
      "note",
    );
    const name = `osd.${acting[1]}`;
    await cluster.ceph("n1", "daemon", name, "injectdataerr", pool, "note");
    await cluster.ceph("n1", "pg", "deep-scrub", pgid);
    await web.button("Repair copies").click();
    await web.submit();
    await cluster.healthy("n1", minutes(1));
    process.kill(cluster.daemons("n1").get(name) ?? Number.NaN, "SIGABRT");
    await web.button("Acknowledge").click();
    await web.sees("All crash reports are acknowledged");
    expect(await cluster.cephJson("n1", "crash", "ls-new")).toEqual([]);
  });

  it("shows the line for a new machine, whose download ends with the daemon", async () => {
    await web.go("Nodes");
    await web.button("Add a machine").click();
    await web.sees("Install the same version on the new machine in the same way", web.dialog);
    await web.closeDialog();

    const { build } = (await lab.get("n1", "/1.0/update/host")) as HostState;
    const work = mkdtempSync("/var/tmp/page-tasks-");
    onTestFinished(() => rmSync(work, { recursive: true }));
    const file = makePackage(work, build ?? "", { bytes: 1_000_000 });
    const hash = createHash("sha256").update(readFileSync(file)).digest("hex");
    const printed = await lab.exec("n1", ["microceph", "cluster", "add", "--package", file]);
    expect(printed.stdout, printed.stderr).toMatch(new RegExp(`^[^\\n]+hash=${hash}[^\\n]+\\n$`));
    rmSync(file);

    await web.button("Add a machine").click();
    const line = await web.dialog.locator(".copy code").innerText();
    const ownParts = /-lt \d+|echo [\w-]+ \|/g;
    expect(line.replace(ownParts, "")).toBe(printed.stdout.trim().replace(ownParts, ""));
    expect(line).toMatch(/ microceph cluster join -$/);
    await web.inspectBothWidths("add-machine");
    const url = `${/ (\S+) shut && /.exec(line)?.[1]}/${hash}.deb`;
    const download = ["sh", "-c", `curl -sS --noproxy '*' ${url} | sha256sum`];
    expect((await lab.exec("n1", download)).stdout).toContain(hash);
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    expect((await lab.exec("n1", download)).stderr).toContain("Failed to connect");
  });

  it("denies one node, approves another, and maintains and removes it", async () => {
    await web.go("Nodes");
    await web.button("Change who may join").click();
    await web.dialog.getByText("Ask for approval").click();
    await web.submit();
    for (const node of ["n2", "n3"]) await lab.add(node);
    await web.button("Deny n3").click();
    await web.submit();
    await web.button("Approve n2").click();
    await web.submit();
    await cluster.formed(["n1", "n2"]);
    expect((await lab.mesh("n3")).self.state).toBe("fresh");
    await web.go("Checks");
    await web.button("Admit").click();
    await web.sees("Approve n3", web.dialog);
    await web.closeDialog();
    await web.go("Nodes");
    await web.button("Start maintenance of n1").click();
    await web.sees("Maintenance of n1 cannot start", web.dialog);
    await web.closeDialog();
    await web.button("Start maintenance of n2").click();
    await web.submit();
    await web.sees("In maintenance", web.row("n2"));
    await web.button("End maintenance of n2").click();
    await web.sees("Online", web.row("n2"));
    await web.choose("n2", "Remove");
    await web.inspect("node-remove");
    await web.confirm("remove n2");
    await cluster.removed("n2");
  });

  it("opens a row's dialog by keyboard, and returns the focus", async () => {
    await web.button("Actions for n1").focus();
    for (const key of ["Enter", "Tab", "Enter"]) await web.page.keyboard.press(key);
    await web.sees("n1 answers", web.dialog);
    await web.page.keyboard.press("Escape");
    await expect.poll(() => web.page.evaluate("document.activeElement.ariaLabel")).toBe("Actions for n1");
  });
});
