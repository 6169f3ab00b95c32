// Chromium on the network of the stock machines. It comes from the lab's tree, so this machine needs no browser.
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { browserThrough } from "#test/lab/support/browser.ts";
import type { StockNetwork } from "./stock-machines.ts";

const inTree = [join(checkout, "scripts/lab/in-tree.sh"), "--with-clients"];

/** Call this during the set-up. On a new machine, the download takes longer than Playwright waits for a browser. */
export async function downloadBrowser(): Promise<void> {
  await run("sh", [...inTree, "true"], { deadlineMs: 15 * 60_000 });
}

/** The directory for the browser's files. */
export const browserDirectory = (network: StockNetwork): string => join(network.directory, "browser");

/** The bridge of the network must have an address. */
export function browserIn(network: StockNetwork, args: string[] = []): Promise<Browser> {
  mkdirSync(browserDirectory(network));
  const prefix = `sh ${inTree.join(" ")} nsenter --net=/run/netns/${network.namespace}`;
  return browserThrough(prefix, browserDirectory(network), args);
}
