// The setup links of machines from the USB stick, in a real browser. The test writes each link's hash as the installer does.
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { installLine } from "#features/lifecycle/releases/install-line.ts";
import { joinLine } from "#features/lifecycle/releases/join-line.ts";
import { newSetupSecret, setupHash, setupLink } from "#state/setup-link.ts";
import { browserOn } from "#test/lab/support/browser.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import { ownArchitecture } from "#version/architecture.ts";

const hashFile = "/var/lib/microceph/setup-link";

labSuite("setup links", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let web: WebPage;
  const secrets: Record<string, string> = {};

  const authorityOf = async (node: string) => `${(await lab.node(node)).ip}:7445`;
  const linkOf = async (node: string) => setupLink(await authorityOf(node), secrets[node] ?? "");
  const screenOf = (node: string, input = "") => lab.run(node, ["microceph", "console"], { input });
  const hasHash = async (node: string) => (await lab.exec(node, ["test", "-e", hashFile])).exitCode === 0;

  /** The HTTP status of a request by a stranger. */
  async function statusOf(node: string, path: string, body: object): Promise<string> {
    const options = ["-sk", "-o", "/dev/null", "-w", "%{http_code}", "--json", JSON.stringify(body)];
    return (await lab.exec("n9", ["curl", ...options, `https://${await authorityOf(node)}${path}`])).stdout;
  }

  async function restart(node: string): Promise<void> {
    await lab.kill(node, "daemon");
    await lab.start(node);
    await lab.waitFor("the page", async () => (await statusOf(node, "/session", {})) === "401", minutes(1));
  }

  async function install(node: string): Promise<void> {
    secrets[node] = newSetupSecret();
    await lab.run(node, ["sh", "-c", `echo ${setupHash(secrets[node])} >${hashFile}`]);
    await restart(node);
  }

  beforeAll(async () => {
    lab = await Lab.up("page-setup", { nodes: 3 });
    cluster = new LabCluster(lab);
    await lab.add("n9", { bare: true });
    await cluster.formed(["n1", "n2", "n3"]);
    for (const node of ["n1", "n2", "n3"]) await install(node);
    const directory = await mkdtemp(join(tmpdir(), "microceph-page-"));
    web = await WebPage.through(
      await browserOn(lab, "n9", directory),
      `https://${await authorityOf("n1")}/`,
      directory,
    );
  });
  afterEach(({ task }) => web.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("gives nothing to a visitor, and no session to the holder of a link", async () => {
    await web.button("Sign in").waitFor();
    const account = { name: "mallory", password: "a long password" };
    for (const secret of ["", newSetupSecret(), secrets.n2, setupHash(secrets.n1 ?? "")]) {
      expect(await statusOf("n1", "/setup", { secret })).toBe("401");
      expect(await statusOf("n1", "/setup/account", { secret, ...account })).toBe("401");
      expect(await statusOf("n1", "/setup/join", { secret, cluster: "any" })).toBe("401");
      expect(await statusOf("n1", "/setup/line", { secret, line: "any" })).toBe("401");
    }
    expect(await statusOf("n1", "/setup/join", { cluster: "any" })).toBe("401");
    for (const path of ["/setup", "/setup/line"])
      expect(await statusOf("n1", path, { line: "any" })).toBe("401");
    expect(await statusOf("n1", "/login", { code: secrets.n1 })).toBe("401");
    expect(await statusOf("n1", "/setup", { secret: secrets.n1 })).toBe("200");
  });

  it("shows the name, the address, the four words and another link on the console", async () => {
    const screen = await screenOf("n2");
    expect(screen).toContain(`on n2, at the address ${(await lab.node("n2")).ip}`);
    expect(screen).toMatch(/Four words: \w+-\w+-\w+-\w+[\s\S]*█/);
    const secret = /#setup=(\S+)/.exec(screen)?.[1];
    expect(secret).not.toBe(secrets.n2);
    expect(await statusOf("n2", "/setup", { secret })).toBe("200");
  });

  it("creates no account while a member, which may have one, is off", async () => {
    await lab.kill("n3", "daemon");
    await web.page.goto(await linkOf("n1"));
    await web.sees("The cluster consists of n1, n2, n3");
    await web.inspectBothWidths("setup");
    await web.fill({ Name: "early", Password: "a long password", "Repeat the password": "a long password" });
    await web.button("Create account").click();
    await web.sees("n3 did not answer");
    await lab.start("n3");
    await cluster.formed(["n1", "n2", "n3"]);
  });

  it("creates the first account, which ends every link for good", async () => {
    await web.page.reload();
    await web.createAdministrator();
    await web.sees("The cluster has no disks yet");
    for (const node of ["n1", "n2", "n3"]) {
      await expect.poll(() => hasHash(node), { timeout: 30_000 }).toBe(false);
      expect(await statusOf(node, "/setup", { secret: secrets[node] })).toBe("401");
    }
    expect(await screenOf("n2")).toContain(`Sign in at https://${await authorityOf("n2")}`);
    await install("n3");
    expect(await statusOf("n3", "/setup", { secret: secrets.n3 })).toBe("401");
  });

  it("joins a further machine by its link and an approval", async () => {
    await lab.add("n4");
    await install("n4");
    await web.page.goto(await linkOf("n4"));
    await web.page.getByRole("button", { name: /^Join / }).click();
    const words = await web.page.locator("code").innerText();
    await lab.add("n5");
    await expect
      .poll(() => screenOf("n5", "1\n"), { timeout: 60_000 })
      .toContain("as soon as that cluster admits it");
    await web.page.goto(`https://${await authorityOf("n1")}/`);
    await web.button("Approve n4").click();
    await web.sees(words, web.dialog);
    await web.submit();
    await lab.waitFor("the link of n4 to end", async () => !(await hasHash("n4")), minutes(2));
    // Another member may choose the cluster only on a node where it has been chosen already.
    await cluster.formed(["n1", "n2", "n3", "n4"]);
    expect(await lab.api("n1", "POST", "/1.0/mesh/join?target=n4", {})).toMatchObject({ status: 200 });
    const session = await web.page.evaluate("localStorage.session");
    const options = ["-sk", "-H", `authorization: Bearer ${session}`, "--json", '{"cluster":"any"}'];
    expect(
      await lab.run("n9", ["curl", ...options, `https://${await authorityOf("n4")}/setup/join`]),
    ).toContain("PERMISSION_DENIED");
  });

  it("lets the console confirm the cluster of a member, and take a line", async () => {
    const node = "n6";
    await lab.add(node);
    const approve = async () => (await cluster.cli("n1", "mesh", "approve", node)).exitCode === 0;
    await lab.waitFor("the approval", approve, minutes(1));
    await cluster.formed(["n1", "n2", "n3", "n4", node]);
    const choose = () => lab.api("n1", "POST", `/1.0/mesh/join?target=${node}`, {});
    expect(await screenOf(node)).toContain("type 1 and press Enter");
    expect((await choose()).status).not.toBe(200);
    await screenOf(node, "1\n");
    expect(await screenOf(node)).not.toContain("type 1");
    expect((await choose()).status).toBe(200);

    // The line offers an earlier version, which is not downloaded.
    const packages = [{ architecture: ownArchitecture, sha256: "0".repeat(64), size: 1, file: null }];
    const member = `http://${(await lab.node("n1")).ip}:6801`;
    const offer = installLine({ build: "0.1", expiresAtMs: 0, repository: null, member, packages });
    const token = (await lab.run("n1", ["microceph", "cluster", "add", "n5"])).trim();
    expect(await screenOf("n5", `${offer}\n`)).toContain("this is not the whole line");
    await screenOf("n5", `${joinLine(offer, token)}\n`);
    await lab.waitFor("n5 to join", async () => (await lab.mesh("n5")).self.state === "member", minutes(2));
  });
});
