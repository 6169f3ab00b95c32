// Accounts of the web page in a real browser: from the first administrator to the loss of the page's host and of the quorum.

import { X509Certificate } from "node:crypto";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { TOTP } from "otpauth";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { ActivityRow, ChangedAccount } from "#features/admin/accounts/contract.ts";
import type { PageLinks } from "#features/admin/page-server/contract.ts";
import type { AlertStatus } from "#features/monitoring/alerts/contract.ts";
import { picture, visit } from "#test/lab/support/browser.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { inReleasedFormat, latestRelease, useVersion } from "#test/lab/support/released.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const three = ["n1", "n2", "n3"];
/** A host without a daemon, on which the browser runs. */
const desktop = "n9";
const passwords = { alice: "tall green ladder", bob: "quiet blue kettle", later: "seven wooden spoons" };

interface Reply {
  readonly metadata: { readonly code?: string; readonly session?: string };
}

labSuite("accounts of the web page", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let web: WebPage;
  let page: Page;
  let folder = "";
  let vip = "";
  let secret = "";
  let viewerSession = "";
  const ip: Record<string, string> = {};

  const json = async <T>(node: string, ...args: string[]): Promise<T> =>
    JSON.parse(await cluster.run(node, ...args, "--format", "json")) as T;
  const button = (name: string, within: Page | Locator = page): Locator =>
    within.getByRole("button", { name, exact: true });
  const open = async (url: string): Promise<Page> => {
    const opened = await visit(web.browser, url);
    opened.setDefaultTimeout(60_000);
    return opened;
  };
  const submit = async (on: Page, fields: Readonly<Record<string, string>>): Promise<void> => {
    for (const [label, value] of Object.entries(fields))
      await on.getByLabel(label, { exact: true }).fill(value);
    await on.keyboard.press("Enter");
  };
  const currentCode = (stepsAhead = 0): string =>
    new TOTP({ secret }).generate({ timestamp: Date.now() + stepsAhead * 30_000 });
  /** Retries only until the member listens, so the result is that member's first answer. */
  const post = async (node: string, path: string, body: object, session = ""): Promise<Reply["metadata"]> => {
    const retries = ["--retry", "300", "--retry-connrefused", "--retry-delay", "1", "--retry-max-time", "90"];
    const request = ["--oauth2-bearer", session || "none", "--json", JSON.stringify(body)];
    const curl = ["curl", "-sk", "--noproxy", "*", ...retries, ...request, `https://${ip[node]}:7445${path}`];
    return (JSON.parse(await lab.run(desktop, curl, minutes(2))) as Reply).metadata;
  };
  const refusalOfStatus = async (node: string, session: string): Promise<string | undefined> =>
    (await post(node, "/call", { name: "status", input: {} }, session)).code;
  const fingerprintAt = async (node: string, name: string): Promise<string> => {
    const script = `openssl s_client -connect ${ip[node]}:7445 -servername ${name} </dev/null`;
    return new X509Certificate(await lab.run(desktop, ["sh", "-c", script])).fingerprint256;
  };
  /** For each alert channel, the members that lack its URL. */
  const membersWithoutUrl = async (node: string): Promise<(readonly string[])[]> =>
    ((await lab.get(node, "/1.0/alerts/channels")) as AlertStatus).channels.map(({ missingOn }) => missingOn);
  const soon = <T>(look: () => Promise<T>): ReturnType<typeof expect.poll<T>> =>
    expect.poll(look, { timeout: 40_000, interval: 1000 });

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "microceph-accounts-"));
    lab = await inReleasedFormat(() => Lab.up("accounts", { nodes: 1, admission: "approve" }));
    cluster = new LabCluster(lab);
    await lab.add(desktop, { bare: true });
    ip.n1 = (await lab.node("n1")).ip;
    vip = ip.n1.replace(/\d+$/, "100");
    web = await WebPage.atLink(lab, "n1", desktop);
    page = web.page;
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail")
      process.stdout.write(`${await page.innerText("body")}\n${lab.logs(15)}`);
  });
  afterAll(async () => {
    useVersion("current");
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
    await rm(folder, { recursive: true, force: true });
  });

  it("creates the first administrator from a link, and keeps her signed in while the cluster forms", async () => {
    await submit(page, { Name: "Alice", Password: passwords.alice, "Repeat the password": "something else" });
    await page.getByText("the two passwords differ").waitFor();
    await web.inspect("first-administrator");
    await submit(page, { "Repeat the password": passwords.alice });
    await page.getByText("alice", { exact: true }).waitFor();
    let jobPolls = 0;
    await page.route("**/call", (route) =>
      route.request().postDataJSON().name === "waitForJob" && ++jobPolls === 1
        ? route.abort()
        : route.continue(),
    );
    await button("Start a cluster on this node").click();
    // The page keeps following the job after a request that got no answer.
    await soon(async () => jobPolls).toBeGreaterThan(1);
    await page.getByRole("link", { name: "Accounts", exact: true }).waitFor();
    await page.unrouteAll({ behavior: "ignoreErrors" });
    await cluster.run("n1", "mesh", "admission", "auto", "--for", "1h");
    useVersion(latestRelease);
    await lab.add("n2");
    useVersion("current");
    await lab.add("n3");
    await cluster.formed(three);
    for (const node of three) ip[node] = (await lab.node(node)).ip;
    const session = await page.evaluate<string>("localStorage.session");
    expect(await refusalOfStatus("n3", session)).toBeUndefined();
    await soon(() => json<ActivityRow[]>("n3", "account", "history")).toContainEqual(
      expect.objectContaining({ account: "alice", action: "bootstrap", outcome: "done" }),
    );
  });

  it("adds a viewer, whom the server lets look but not change anything or see secrets", async () => {
    await page.getByRole("link", { name: "Accounts", exact: true }).click();
    // A change on a busy host may take longer than the eight seconds after which the page gives up on a read.
    await page.route("**/call", async (route) => {
      if (route.request().postDataJSON().name === "addAccount") await delay(9_000);
      await route.continue();
    });
    await button("New account").click();
    await submit(page, { Name: "bob", Password: passwords.bob, "Repeat the password": passwords.bob });
    await page.getByText("Added the account bob.", { exact: true }).waitFor();
    await page.unrouteAll({ behavior: "ignoreErrors" });
    viewerSession = (await post("n3", "/sign-in", { name: "bob", password: passwords.bob })).session ?? "";
    expect(await refusalOfStatus("n1", viewerSession)).toBeUndefined();
    for (const [name, input] of [
      ["setAccountRole", { name: "bob", role: "administrator" }],
      ["s3User", { user: "anybody" }],
    ]) {
      expect((await post("n1", "/call", { name, input }, viewerSession)).code).toBe("PERMISSION_DENIED");
    }
  });

  it("changes a role, and removes an account only after a typed confirmation", async () => {
    await lab.run("n3", ["microceph", "account", "add", "carol", "--role", "administrator"], {
      input: `${passwords.later}\n`,
    });
    await web.choose("carol", "Change role");
    await web.dialog.getByRole("radio", { name: /^Viewer/ }).check();
    await web.submit();
    await web.sees("Viewer", web.row("carol"));
    const request = { name: "removeAccount", input: { name: "carol" } };
    const session = await page.evaluate<string>("localStorage.session");
    expect((await post("n3", "/call", request, session)).code).toBe("CONFIRMATION_NEEDED");
    await web.choose("carol", "Remove");
    await web.confirm("remove carol");
    expect(await cluster.run("n3", "account", "list")).not.toContain("carol");
  });

  it("accepts the sessions and links of a member that runs the latest release", async () => {
    expect(await refusalOfStatus("n2", viewerSession)).toBeUndefined();
    const [link = ""] = (await json<PageLinks>("n2", "ui")).links;
    const { session = "" } = await post("n1", "/login", { code: link.split("#login=")[1] });
    for (const node of three) expect(await refusalOfStatus(node, session), node).toBeUndefined();
  });

  it("exchanges accounts and the URLs of alert channels with the latest release, in both directions", async () => {
    await lab.run("n2", ["microceph", "account", "add", "dave", "--role", "viewer"], {
      input: `${passwords.later}\n`,
    });
    expect(await cluster.run("n3", "account", "list")).toContain("dave");
    await cluster.run("n3", "account", "remove", "dave");
    expect(await cluster.run("n2", "account", "list")).not.toContain("dave");
    await cluster.run("n1", "alert", "silence", "1h");
    const { ip: receiver } = await lab.node(desktop);
    for (const node of ["n1", "n2"])
      await cluster.run(node, "alert", "add", `from-${node}`, "--webhook", `http://${receiver}/${node}`);
    for (const node of three) await soon(() => membersWithoutUrl(node)).toEqual([[], []]);
  });

  it("turns two-step sign-in on, which ends the account's other sessions", async () => {
    const before = await page.evaluate<string>("localStorage.session");
    await button("Turn two-step sign-in on").click();
    secret = await page.getByRole("dialog").locator("code").innerText();
    await web.inspect("two-step");
    await submit(page, { Code: currentCode(), "Current password": passwords.alice });
    await button("Turn two-step sign-in off").waitFor();
    expect(await refusalOfStatus("n3", before)).toBe("LOGIN_NEEDED");
    expect((await post("n3", "/sign-in", { name: "alice", password: passwords.alice })).code).toBe(
      "CODE_NEEDED",
    );
  });

  it("presents one certificate at the cluster's name, and certificates that its authority vouches for", async () => {
    const presented = await Promise.all(three.map((node) => fingerprintAt(node, "microceph.local")));
    expect(new Set(presented).size).toBe(1);
    await button("Create certificate").click();
    await button("Create certificate", page.getByRole("dialog")).click();
    const download = page.waitForEvent("download");
    await button("Download certificate").click();
    await web.inspect("install-certificate");
    const authority = join(folder, "ca.crt");
    await (await download).saveAs(authority);
    await page.keyboard.press("Escape");
    await web.inspect("accounts");
    expect(await cluster.run("n2", "certificate", "authority")).toBe(await readFile(authority, "utf8"));
    await cluster.run("n1", "enable", "ingress", "--vip", vip, "--target", "n1", "--target", "n2");
    const trusting = [
      "curl",
      "-sSf",
      "--noproxy",
      "*",
      "--max-time",
      "5",
      "-o",
      "/dev/null",
      "--cacert",
      authority,
    ];
    const byName = three.map((node) => [
      "--resolve",
      `microceph.local:7445:${ip[node]}`,
      "https://microceph.local:7445",
    ]);
    const byAddress = [...Object.values(ip), vip].map((address) => [`https://${address}:7445`]);
    for (const target of [...byName, ...byAddress]) {
      await soon(async () => (await lab.exec(desktop, [...trusting, ...target])).stderr).toBe("");
    }
    await writeFile(join(folder, "passphrase"), "a passphrase for the backup\n");
    await cluster.run(
      "n1",
      "cluster",
      "backup",
      join(folder, "backup"),
      "--passphrase-file",
      join(folder, "passphrase"),
    );
  });

  it("continues at the virtual IP and on another member when the page's host dies", async () => {
    const signIn = async (address: string, stepsAhead: number): Promise<Page> => {
      const opened = await open(`https://${address}:7445`);
      await submit(opened, { Name: "alice", Password: passwords.alice });
      await opened.getByLabel("Code", { exact: true }).waitFor();
      await picture(opened, "sign-in");
      await submit(opened, { Code: currentCode(stepsAhead) });
      await opened.getByText("Served by").waitFor();
      return opened;
    };
    await button("Sign out").click();
    await web.card("Sign in").waitFor();
    await web.use("phone", "dark");
    await web.inspect("sign-in-phone");
    expect(web.faults).toEqual([]);
    await page.close();
    const atVip = await signIn(vip, 0);
    page = atVip;
    const holder = (await atVip.getByText("Served by").innerText()).slice(-2);
    const other = holder === "n1" ? "n2" : "n1";
    const atHolder = await signIn(ip[holder] ?? "", 1);
    await lab.kill(holder, "all");
    await lab.cut(holder);
    await button("Continue on n3", atHolder).waitFor();
    await picture(atHolder, "other-hosts");
    const popup = atHolder.waitForEvent("popup");
    await button("Continue on n3", atHolder).click();
    page = await popup;
    await page.getByText("Served by n3").waitFor();
    await atVip.getByText(`Served by ${other}`).waitFor();
    await Promise.all([atVip.close(), lab.kill(other, "all")]);
  });

  it("signs in, removes an account and resets one without any quorum", async () => {
    await soon(async () => (await lab.mesh("n3")).lease.quorum).not.toBe("ok");
    const viewer = await open(`https://${ip.n3}:7445`);
    await submit(viewer, { Name: "bob", Password: passwords.bob });
    await viewer.getByRole("link", { name: "Accounts", exact: true }).click();
    await button("Change password", viewer).click();
    const repeated = { "New password": passwords.later, "Repeat the password": passwords.later };
    await submit(viewer, { "Current password": passwords.bob, ...repeated });
    await viewer.getByText("Your password was changed").waitFor();
    expect(await button("New account", viewer).count()).toBe(0);
    const removed = await json<ChangedAccount>("n3", "account", "remove", "bob");
    expect(removed.pending_on.toSorted()).toEqual(["n1", "n2"]);
    await viewer.getByRole("region", { name: "Sign in" }).waitFor();
    await viewer.close();
    await lab.run("n3", ["microceph", "account", "set-password", "alice"], { input: `${passwords.later}\n` });
    await page.getByRole("region", { name: "Sign in" }).waitFor();
    await submit(page, { Name: "alice", Password: passwords.later });
    await page.getByRole("link", { name: "History", exact: true }).click();
    await page.getByRole("row").filter({ hasText: "Add account bob as viewer" }).getByText("alice").waitFor();
    await picture(page, "activity");
    const history = await json<ActivityRow[]>("n3", "account", "history");
    expect(history).toContainEqual(
      expect.objectContaining({ account: "(terminal)", action: "remove account" }),
    );
    expect(JSON.stringify(history)).not.toContain(passwords.bob);
  });

  it("refuses the removed account in the first answer of a member that was off", async () => {
    await lab.heal();
    const first = refusalOfStatus("n1", viewerSession);
    await lab.start("n1");
    expect(await first).toBe("LOGIN_NEEDED");
    expect(await post("n1", "/sign-in", { name: "alice", password: passwords.later })).toHaveProperty(
      "session",
    );
  });

  it("restores the accounts, the authority and the alert channels from a backup", async () => {
    await Promise.all(["n1", "n3"].map((node) => lab.kill(node, "all")));
    await lab.add("n4", { admission: "approve" });
    ip.n4 = (await lab.node("n4")).ip;
    await cluster.run(
      "n4",
      "cluster",
      "restore",
      join(folder, "backup"),
      "--passphrase-file",
      join(folder, "passphrase"),
    );
    expect(await post("n4", "/sign-in", { name: "bob", password: passwords.bob })).toHaveProperty("session");
    expect(await cluster.run("n4", "certificate", "authority")).toBe(
      await readFile(join(folder, "ca.crt"), "utf8"),
    );
    await soon(() => membersWithoutUrl("n4")).toEqual([[], []]);
  });
});
