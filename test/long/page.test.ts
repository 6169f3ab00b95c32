// From three fresh hosts to a bucket, a share and a monitor that moved, with `microceph ui` and a real browser.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { PageLinks } from "../../src/features/ui/contract.ts";
import { browserOn, picture, visit } from "../lab/support/browser.ts";
import { LabCluster, minutes } from "../lab/support/cluster.ts";
import { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";

const three = ["n1", "n2", "n3"];
const markup = "<img src=x>";

labSuite("the web page", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let browser: Browser;
  let page: Page;
  let folder = "";
  const faults: string[] = [];

  const links = async (node: string): Promise<PageLinks["links"]> =>
    (JSON.parse(await cluster.run(node, "ui", "--format", "json")) as PageLinks).links;
  const part = (name: string): Locator => page.getByRole("region", { name, exact: true });
  const button = (name: string, within: Page | Locator = page): Locator =>
    within.getByRole("button", { name, exact: true });
  const open = (name: string): Promise<void> => page.getByRole("link", { name, exact: true }).click();
  /** Fill a form by keyboard and wait for its end. @returns what it refuses with */
  const submit = async (title: string, ...values: string[]): Promise<string[]> => {
    for (const [at, value] of values.entries()) await part(title).getByRole("textbox").nth(at).fill(value);
    await page.keyboard.press("Enter");
    await part(title).getByRole("status").waitFor({ state: "detached", timeout: 240_000 });
    return part(title).getByRole("alert").allInnerTexts();
  };

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "microceph-page-"));
    await writeFile(join(folder, "note"), "by the browser alone\n");
    lab = await Lab.up("page", { nodes: 1, admission: "approve" });
    cluster = new LabCluster(lab);
    browser = await browserOn(lab, "n1", folder);
  });
  afterEach(async ({ task }) => {
    await picture(page, task.name.replace(/\W+/g, "-"));
    expect(faults).toEqual([]);
  });
  afterAll(async () => {
    await browser?.close();
    await lab?.down();
    await rm(folder, { recursive: true, force: true });
  });

  it("signs in once by a link, before there is a cluster", async () => {
    const [link = ""] = await links("n1");
    page = await visit(browser, link);
    page.on("pageerror", (error) => faults.push(String(error))).on("dialog", (asked) => asked.accept());
    await page.getByText("n1 does not belong to a cluster yet").waitFor();
    expect(page.url()).not.toContain("login");
    const second = await visit(browser, link);
    expect(await second.getByRole("alert").innerText()).toContain("already been used");
    await second.close();
  });

  it("starts a cluster, and approves nodes by their four words", async () => {
    await button("Start a cluster on this node").click();
    await page.getByText("The cluster has no disks yet").waitFor();
    for (const node of ["n2", "n3"]) await lab.add(node);
    for (const node of ["n2", "n3"]) {
      const row = page.getByRole("listitem").filter({ has: button(`Approve ${node}`) });
      const words = await row.locator("code").innerText();
      expect(await cluster.run(node, "mesh", "fingerprint")).toContain(words);
      await picture(page, "pending");
      await button(`Approve ${node}`).click();
    }
    await cluster.formed(three);
    await open("Buckets");
    expect(await submit("New S3 bucket", "early", "alice")).toEqual([
      expect.stringContaining("too few running disks"),
    ]);
  });

  it("adds a disk on each node, and shows a healthy cluster", async () => {
    const disks: string[] = [];
    for (const node of three) disks.push(...(await lab.disk(node, "2G")));
    await open("Disks");
    for (const [at, node] of three.entries())
      await button(`Add ${disks[at]}`, part(`Disks of ${node}`)).click();
    await picture(page, "disks");
    await open("Overview");
    await page.getByText("The cluster is healthy: 3 nodes and 3 disks are working.").waitFor();
    await part("Copies").getByText("3 copies, each on a different node.").waitFor();
    expect(await page.getByRole("article", { name: /^n\d$/ }).count()).toBe(3);
  });

  it("makes a bucket that an S3 client writes to, and shows a name as text", async () => {
    await open("Buckets");
    expect(await submit("New S3 bucket", "My Photos", markup)).toEqual([
      expect.stringContaining("lowercase letters"),
    ]);
    expect(await submit("New S3 bucket", "photos", markup)).toEqual([]);
    await button("Show keys").click();
    await page.getByText("Secret key").waitFor();
    const [endpoint = "", access, secret] = await page.getByRole("definition").allInnerTexts();
    await picture(page, "keys");
    await page.keyboard.press("Escape");
    const { host } = new URL(endpoint);
    const s3cmd = [
      "s3cmd",
      "--no-ssl",
      `--host=${host}`,
      `--host-bucket=${host}`,
      `--access_key=${access}`,
      `--secret_key=${secret}`,
    ];
    await lab.run("n1", [...s3cmd, "put", join(folder, "note"), "s3://photos/note"], minutes(1));
    await cluster.run("n2", "s3", "bucket", "create", "photos", "--owner", markup);
    expect(await lab.run("n1", [...s3cmd, "get", "s3://photos/note", "-"], minutes(1))).toContain(
      "browser alone",
    );
    expect(await submit("New S3 bucket", "photos", "bob")).toEqual([expect.stringContaining("NAME_TAKEN")]);
    expect(await part("Buckets").innerText()).toContain(markup);
    expect(await page.locator("img").count()).toBe(0);
  });

  it("makes a share that an NFS client writes to", async () => {
    await open("Shares");
    expect(await submit("New NFS share", "documents", `${(await lab.node("n1")).ip}`)).toEqual([]);
    const [, host, path] = /(\S+):(\S+) \/mnt/.exec(await part("Shares").locator("code").innerText()) ?? [];
    const url = `nfs://${host}${path}/note?version=4&uid=1000&gid=1000`;
    await lab.waitFor(
      "the share to take a file",
      async (note) => {
        const { exitCode, stderr } = await lab.exec("n1", ["nfs-cp", join(folder, "note"), url], minutes(1));
        note(stderr);
        return exitCode === 0;
      },
      minutes(2),
    );
    expect(await lab.run("n1", ["nfs-cat", url], minutes(1))).toContain("browser alone");
  });

  it("shows the advice, and the warning that a dry run announces about a disk of another class", async () => {
    await cluster.run("n1", "pool", "create", "old", "--pg-num", "1");
    await cluster.run("n1", "disk", "set-class", "osd.1", "osd.2", "osd.3", "--class", "nvme", "--yes");
    const [disk = ""] = await lab.disk("n1", "1G");
    const preview = await cluster.cli("n1", "disk", "add", "--osd-match", "eq(@size,1GiB)", "--dry-run");
    expect(preview.stderr).toContain("existing pools would be restricted to the nvme disks");
    expect(await cluster.ceph("n1", "osd", "crush", "rule", "dump")).not.toContain("~nvme");
    await open("Disks");
    await part("Recommendation").getByText("nvme").first().waitFor();
    await button(`Add ${disk}`, part("Disks of n1")).click();
    expect(await part("Disks of n1").getByRole("alert").first().innerText({ timeout: 120_000 })).toContain(
      "Warning: existing pools stay on the nvme disks",
    );
    await open("Overview");
  });

  it("fits a phone in the dark, and answers why by keyboard", async () => {
    await page.setViewportSize({ width: 360, height: 740 });
    await page.emulateMedia({ colorScheme: "dark" });
    const words = {
      Disks: "osd.",
      Buckets: "Show keys",
      Shares: "mount -t",
      History: "decided by",
      Doctor: "Examined",
      Overview: "copies",
    };
    for (const [view, word] of Object.entries(words)) {
      await open(view);
      await page.getByText(word).first().waitFor();
      expect(await page.evaluate("document.documentElement.scrollWidth"), view).toBeLessThanOrEqual(360);
      await picture(page, `phone-${view}`);
    }
    expect(await page.evaluate("getComputedStyle(document.body).backgroundColor")).toBe("rgb(17, 22, 28)");
    await page.getByRole("link", { name: "Doctor" }).focus();
    for (const key of ["Tab", "Enter"]) await page.keyboard.press(key);
    await page.getByRole("dialog").getByText("n1 answers").waitFor();
    await page.keyboard.press("Escape");
    expect(await page.evaluate("document.activeElement.textContent")).toBe("n1");
    await page.setViewportSize({ width: 1280, height: 900 });
    await page.emulateMedia({ colorScheme: "light" });
  });

  it("takes one member's link at the common address, which another holds", async () => {
    const vip = (await lab.node("n1")).ip.replace(/\d+$/, "100");
    await cluster.run("n1", "enable", "ingress", "--vip", vip, "--target", "n2", "--count", "1");
    const [common = "", own = ""] = await links("n1");
    expect(new URL(common).hostname).toBe(vip);
    const answers = ["curl", "--insecure", "--silent", "--fail", "--max-time", "3", common];
    await lab.waitFor("the address", async () => (await lab.exec("n1", answers)).exitCode === 0, minutes(1));
    const there = await visit(browser, common);
    await there.getByText("seen from n2").waitFor();
    await there.goto(own);
    expect(await there.getByRole("alert").innerText()).toContain("already been used");
    await there.close();
  });

  it("denies one node, and tells why a monitor moved to another", async () => {
    await open("Overview");
    for (const node of ["n4", "n5"]) await lab.add(node);
    await button("Deny n5").click();
    await button("Approve n4").click();
    await part("Waiting to join").waitFor({ state: "detached" });
    expect((await lab.mesh("n5")).self.state).toBe("fresh");
    await cluster.formed([...three, "n4"]);
    await cluster.run("n1", "mesh", "setting", "set", "grace.monitor", "10");
    await lab.kill("n3", "all");
    await part("Health").getByText("n3 does not answer").first().waitFor();
    await button("monitor", page.getByRole("article", { name: "n4" })).click();
    await page.getByRole("dialog").getByRole("listitem").first().waitFor();
    await picture(page, "why");
    expect(await page.getByRole("dialog").innerText()).toContain("n3 is lost");
    await page.keyboard.press("Escape");
    await part("In progress").getByText("Ceph must still restore").waitFor();
  });

  it("says that it knows nothing once the page is disabled, and has lost its session after", async () => {
    await cluster.run("n2", "disable", "ui");
    await page.getByText("Health is unknown").waitFor();
    await links("n2");
    await part("Sign in").waitFor();
    expect(await page.getByRole("article").count()).toBe(0);
  });
});
