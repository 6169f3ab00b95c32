// `npm run demo` as the README shows it, and its link in a browser. test/long/rootless.test.ts runs it on one host.
import { rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { afterAll, beforeAll, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { findProgram, run } from "#scripts/lab/run.ts";
import { picture, visit } from "#test/lab/support/browser.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("the demo", () => {
  let lab: Lab;
  let directory: string;
  let output: string;
  let link: URL;

  const listeners = async (): Promise<string[]> =>
    (await run("ss", ["-Hltn", "sport", "=", link.port])).match(/\S+:\d+/g) ?? [];

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "microceph-demo-"));
    lab = await Lab.up("demo", { nodes: 0 });
    output = await run("sh", [join(checkout, "scripts/demo.sh"), "--name", lab.hosts.name], minutes(9));
    process.stderr.write(output);
    link = new URL(/https:\/\/localhost:\S+/.exec(output)?.[0] ?? expect.unreachable(output));
  });
  afterAll(async () => {
    await lab?.down();
    rmSync(directory, { recursive: true, force: true });
  });

  it("reads a file back after a power cut, and reports that in short lines", () => {
    expect(output).toMatch(/read the file back unchanged, after a pause of \d+\.\d s/);
    const lines = output.split("\n").filter((line) => !line.includes(link.href));
    expect(lines.filter((line) => line.length > 80 || line.includes("12D3Koo"))).toEqual([]);
  });

  it("has really restarted that host, and ends healthy", async () => {
    const lost = /Cut the power of (n\d)/.exec(output)?.[1];
    expect(
      lab
        .logs(1000)
        .split(`--- ${lost}\n`)[1]
        ?.split("\n--- ")[0]
        ?.match(/microcephd is up/g),
    ).toHaveLength(2);
    expect(await lab.run("n1", ["ceph", "health"])).toBe("HEALTH_OK\n");
  });

  it("prints a link that signs a browser in", async () => {
    const executablePath = findProgram("chromium");
    const env = { ...process.env, HOME: directory };
    await using browser = await chromium.launch({
      executablePath,
      args: ["--disable-gpu", "--no-proxy-server"],
      env,
    });
    const page = await visit(browser, link.href);
    page.setDefaultTimeout(45_000);
    try {
      await page.getByRole("button", { name: "Skip for now" }).click();
      await expect.poll(() => page.title(), { timeout: 45_000 }).toContain("Healthy");
      await page
        .getByRole("navigation", { name: "Views" })
        .getByRole("link", { name: "Shares", exact: true })
        .click();
      await page.getByText("documents").filter({ visible: true }).first().waitFor();
    } finally {
      await picture(page, "demo");
    }
  });

  it("listens only on the loopback address, and only until the lab is down", async () => {
    expect(await listeners()).toEqual([`127.0.0.1:${link.port}`]);
    await lab.down();
    expect(await listeners()).toEqual([]);
  });
});
