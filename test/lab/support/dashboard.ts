import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Browser, Page, Request, Response } from "playwright-core";
import type { ModuleReport } from "#features/cluster/mgr-modules/contract.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { picture, visit } from "./browser.ts";
import type { LabCluster } from "./cluster.ts";

/** The lab's settings, but with the managers' modules that a real cluster has for the dashboard. @returns their file */
export async function configWithDashboard(folder: string): Promise<string> {
  const text = await readFile(join(checkout, "scripts/lab/ceph-extra.conf"), "utf8");
  const path = join(folder, "ceph.conf");
  await writeFile(path, text.replace(/\b(dashboard|nfs|prometheus),|^mgr initial modules.*/gm, ""));
  return path;
}

/** Enable Ceph's dashboard and log in. */
export async function openDashboard(cluster: LabCluster, browser: Browser): Promise<Page> {
  const { urls, password } = JSON.parse(
    await cluster.run("n1", "enable", "dashboard", "--format", "json"),
  ) as ModuleReport;
  const page = await visit(browser, urls[0] ?? "");
  await page.locator("input[name=username]").fill("admin");
  await page.locator("input[name=password]").fill(password ?? "");
  await page.keyboard.press("Enter");
  await page.waitForURL((url) => !url.hash.includes("login"));
  return page;
}

/** Loads the overview, and returns its text and the requests that failed once it has asked for all its data. */
export async function overviewOf(page: Page): Promise<{ text: string; failed: string[] }> {
  const { href } = new URL("#/", page.url());
  await page.goto("about:blank");
  const failed: string[] = [];
  const note = (response: Response): void => {
    if (response.status() >= 400) failed.push(`${response.status()} ${response.url()}`);
  };
  page.on("response", note);
  const awaited = ["orchestrator/get_name", "mgr/module/cephadm", "prometheus/data"];
  await Promise.all([
    ...awaited.map((path) => page.waitForResponse((response) => response.url().includes(path))),
    page.goto(href),
  ]);
  await page.getByText("Cluster ID").waitFor();
  await picture(page, "dashboard-overview");
  page.off("response", note);
  return { text: await page.locator("body").innerText(), failed };
}

/** The text of the table on one of its pages, once the word is in it. */
export async function tableOn(page: Page, route: string, word: string): Promise<string> {
  const { href } = new URL(`#/${route}`, page.url());
  // The table of the page before may have the word, too; a reload would cut off the question that guards the route.
  await page.goto("about:blank");
  const open = new Set<Request>();
  const [begun, ended] = [(one: Request) => open.add(one), (one: Request) => open.delete(one)];
  page.on("request", begun).on("requestfinished", ended);
  try {
    await page.goto(href);
    return await page.locator("cd-table").filter({ hasText: word }).first().innerText({ timeout: 60_000 });
  } catch (cause) {
    const requests = [...open].map((one) => `${one.url()}: ${one.failure()?.errorText ?? "no answer"}\n`);
    const says = await page.locator("body").innerText();
    throw new Error(`no table with ${word}\n${requests.join("")}the page says: ${says}`, { cause });
  } finally {
    page.off("request", begun).off("requestfinished", ended);
    await picture(page, `dashboard-${route.replaceAll("/", "-")}`);
  }
}
