import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { type Browser, chromium, type Page } from "playwright-core";
import { checkout } from "#scripts/lab/layout.ts";
import type { Lab } from "./lab.ts";

/** Debian's Chromium in the network of a lab host; `folder` takes its files. */
export function browserOn(lab: Lab, node: string, folder: string): Promise<Browser> {
  return browserThrough(`nsenter --target ${lab.hosts.node(node).holder} --net`, folder);
}

/** Debian's Chromium, started through the shell command `prefix`. */
export async function browserThrough(prefix: string, folder: string, args: string[] = []): Promise<Browser> {
  const executablePath = join(folder, "chromium");
  const script = `#!/bin/sh\nexec ${prefix} chromium --no-proxy-server "$@"\n`;
  await writeFile(executablePath, script, { mode: 0o755 });
  return chromium.launch({
    executablePath,
    args: ["--disable-gpu", ...args],
    env: { ...process.env, HOME: folder },
  });
}

export interface Visitor {
  /** Whether the page's question about the members is answered with yes whenever it appears; default true. */
  readonly ownsAllMachines?: boolean;
}

/** A visitor who has no session yet, and accepts the certificate. */
export async function visit(
  browser: Browser,
  url: string,
  { ownsAllMachines = true }: Visitor = {},
): Promise<Page> {
  const page = await browser.newPage({ ignoreHTTPSErrors: true, viewport: { width: 1280, height: 900 } });
  page.setDefaultTimeout(120_000);
  if (ownsAllMachines) {
    await page.addLocatorHandler(page.getByRole("button", { name: "Yes, all are mine" }), (yes) =>
      yes.click(),
    );
  }
  await page.goto(url);
  return page;
}

/**
 * Keeps a picture for people to look at, if MICROCEPH_SCREENSHOTS names a folder. In docs/images, it only replaces the
 * pictures that are there, whose names lack the number of the test's step.
 */
export async function picture(page: Page, name: string, fullPage = true): Promise<void> {
  const folder = process.env.MICROCEPH_SCREENSHOTS;
  if (folder === undefined) return;
  const isManual = resolve(folder) === join(checkout, "docs", "images");
  const path = join(folder, `${isManual ? name.replace(/^\d+-/, "") : name}.png`);
  if (!isManual || existsSync(path)) await page.screenshot({ path, fullPage });
}
