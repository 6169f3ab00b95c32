// The overview of the web page in Chromium with an empty cache. The cluster of three nodes is real. The one of ten
// times the size is synthetic: the page's files come from the real daemon, but the API's answers are multiplied copies
// of the real ones, delivered after the delay that the real ones had.
import { setTimeout as delay } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import type { Browser, Page } from "playwright-core";
import { processesOf } from "#scripts/lab/processes.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { processorSeconds } from "#test/lab/support/daemon-cost.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import type { Bench, Comparison } from "./bench.ts";
import { tenfold } from "./page-tenfold.ts";

/** The overview is usable when it has painted the health, the free space and the map. */
const markUsable = `window.usable = new Promise((resolve) => new MutationObserver((_, observer) => {
  if (!document.querySelector('[aria-label="Free space"] .figure') || !document.querySelector(".map-node")) return;
  observer.disconnect();
  requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
}).observe(document, { childList: true, subtree: true }))`;
const transfers = `[...performance.getEntriesByType("navigation"), ...performance.getEntriesByType("resource")]
  .map(({ name, transferSize }) => ({ isCall: name.endsWith("/call"), bytes: transferSize }))`;
/** What the overview requests within this time after it became usable counts towards its size. */
const settleMs = 1_000;
/** The Resource Timing standard counts this much for the headers of a response. */
const headerBytes = 300;

interface Recorded {
  readonly metadata: unknown;
  readonly ms: number;
}

interface Visit {
  readonly ms: number;
  readonly kB: number;
  /** Processor time of the page's thread, which depends far less on the machine's load than `ms` does. */
  readonly threadMs: number;
}

class Visits {
  readonly #browser: Browser;
  readonly #signedIn: Page;
  readonly #answers = new Map<string, Recorded>();

  constructor(browser: Browser, signedIn: Page) {
    this.#browser = browser;
    this.#signedIn = signedIn;
  }

  /** A synthetic visit replays the answers of the last real one. */
  async visit(isSynthetic: boolean): Promise<Visit> {
    const storageState = await this.#signedIn.context().storageState();
    await using context = await this.#browser.newContext({ storageState, ignoreHTTPSErrors: true });
    const page = await context.newPage();
    const replayed = isSynthetic ? await this.#replay(page) : this.#record(page);
    await page.addInitScript(markUsable);
    const devtools = await context.newCDPSession(page);
    await devtools.send("Performance.enable");
    await page.goto(new URL("/", this.#signedIn.url()).href, { waitUntil: "commit" });
    const ms = await page.evaluate<number>("window.usable");
    const { metrics } = await devtools.send("Performance.getMetrics");
    const threadMs = 1000 * (metrics.find(({ name }) => name === "ThreadTime")?.value ?? Number.NaN);
    await delay(settleMs);
    const entries = await page.evaluate<{ isCall: boolean; bytes: number }[]>(transfers);
    const sizes = [
      ...entries.flatMap(({ isCall, bytes }) => (isCall && isSynthetic ? [] : [bytes])),
      ...replayed,
    ];
    const nodes = await page.locator(".map-node").count();
    if (nodes !== (isSynthetic ? 30 : 3)) throw new Error(`the map shows ${nodes} nodes`);
    return { ms, threadMs, kB: sizes.reduce((sum, bytes) => sum + bytes) / 1000 };
  }

  #record(page: Page): number[] {
    page.on("requestfinished", async (request) => {
      if (!request.url().endsWith("/call")) return;
      // The page may have been closed meanwhile.
      const body = await request
        .response()
        .then((response) => response?.json())
        .catch(() => undefined);
      const answer = { metadata: body?.metadata, ms: request.timing().responseEnd };
      if (body?.type === "sync") this.#answers.set(request.postDataJSON().name, answer);
    });
    return [];
  }

  /** Returns a list that grows by the compressed size of each answer. */
  async #replay(page: Page): Promise<number[]> {
    const sizes: number[] = [];
    await page.route("**/call", async (route) => {
      const { name } = route.request().postDataJSON();
      const answer = this.#answers.get(name);
      if (answer === undefined) return route.abort();
      const body = JSON.stringify({ type: "sync", metadata: tenfold(name, answer.metadata) });
      sizes.push(gzipSync(body).length + headerBytes);
      await delay(answer.ms);
      await route.fulfill({ body }).catch(() => undefined);
    });
    return sizes;
  }
}

/**
 * Each minute, an idle member reads the counters of its OSDs, and every five minutes it asks the two other members.
 * That is far less than the variation of a daemon's processor time, so the readings of two hours are made at once.
 */
async function historySecondsPerMinute({ lab }: LabCluster): Promise<number> {
  const simulatedMinutes = 120;
  const pids = trio
    .flatMap((node) => processesOf(lab.hosts.node(node).holder))
    .flatMap(({ pid, args }) =>
      /ceph-osd$|microcephd\.cjs/.test(`${args[0]}`) || args.some((arg) => arg.endsWith("microcephd.cjs"))
        ? [pid]
        : [],
    );
  const total = (): number => pids.reduce((sum, pid) => sum + processorSeconds(pid), 0);
  const [start, before] = [performance.now(), total()];
  for (let minute = 0; minute < simulatedMinutes; minute += 1) {
    const targets = minute % 5 === 0 ? trio : ["n1"];
    for (const target of targets) await lab.get("n1", `/1.0/trends/counters?target=${target}`);
  }
  const after = total();
  await delay(performance.now() - start);
  return (after - before - (total() - after)) / simulatedMinutes;
}

export const bench: Bench = {
  name: "page",
  about: "time and size of the web page's overview, also with ten times the nodes, disks and shares",
  runs: 5,
  warmUps: 1,
  async open() {
    await using stack = new AsyncDisposableStack();
    const lab = await Lab.up("bench-page", { nodes: 3 });
    stack.defer(() => lab.down());
    const cluster = new LabCluster(lab);
    await cluster.formedWithDisks(trio);
    for (const share of ["family", "media", "work"]) await cluster.run("n1", "share", "create", share);
    const { browser, page } = stack.use(await WebPage.open(lab, "n1"));
    // This tab only keeps the session, and must not poll the daemon.
    await page.goto(new URL("/page.css", page.url()).href);
    const visits = new Visits(browser, page);
    const pair = (title: string, isSynthetic: boolean): Comparison[] => {
      let last: Visit = { ms: Number.NaN, threadMs: Number.NaN, kB: Number.NaN };
      const ours = async (): Promise<number> => {
        last = await visits.visit(isSynthetic);
        return last.ms;
      };
      return [
        { title: `${title}: until it is usable`, unit: "ms", reference: "nothing", absoluteAim: 1000, ours },
        {
          title: `${title}: processor time of the page's script and layout`,
          unit: "ms",
          reference: "nothing",
          ours: async () => last.threadMs,
        },
        {
          title: `${title}: compressed size`,
          unit: "kB",
          reference: "nothing",
          absoluteAim: 300,
          ours: async () => last.kB,
        },
      ];
    };
    const history: Comparison = {
      title: "processor time of an idle member's history",
      unit: "s/min",
      reference: "nothing",
      ours: () => historySecondsPerMinute(cluster),
    };
    const kept = stack.move();
    return {
      comparisons: [
        ...pair("overview, 3 nodes", false),
        ...pair("overview, 30 synthetic nodes", true),
        history,
      ],
      dispose: () => kept.disposeAsync(),
    };
  },
};
