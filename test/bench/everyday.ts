// Every route on a small cluster, and again after that cluster has grown to the size of an office.
// EVERYDAY_SEED chooses the names and sizes, and EVERYDAY_PARTS selects some of `allParts`.
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "#errors/microceph-error.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import { countingLab } from "#test/lab/support/work-counter.ts";
import type { Bench, Comparison } from "./bench.ts";
import { backupRun, type Case, changes, reads, type Subjects, sweeps } from "./everyday/cases.ts";
import { type Channel, channels, performer } from "./everyday/channels.ts";
import { type Cost, costOf } from "./everyday/meter.ts";
import { clientHost, Office } from "./everyday/office.ts";
import { growth } from "./everyday/sizes.ts";

const allParts = [...channels, "screens", "rest", "failover", "backup"];
const parts = process.env.EVERYDAY_PARTS?.split(",") ?? allParts;
const seed = Number(process.env.EVERYDAY_SEED ?? Date.now() % 100_000);

const screens = [
  "Shares",
  "Share users",
  "Buckets",
  "Snapshots",
  "Backups",
  "Capacity",
  "History",
  "Overview",
];
const restMs = 60_000;
/** The kernel counts processor time in steps of 10 ms, so a ratio of smaller figures would be noise. */
const leastMs = 50;

/** The figure that is compared, and its aim on the large cluster. */
const kinds = {
  read: { figure: "ms", absoluteAim: 1000 },
  work: { figure: "processorMs", aim: 2 },
  duration: { figure: "ms" },
} as const;

interface Result {
  readonly kind: keyof typeof kinds;
  /** The error's message if the work has failed. */
  readonly cost: Cost | string;
}

/** The measurements of one size of the cluster, by title. */
class Survey {
  readonly results = new Map<string, Result>();
  readonly #office: Office;
  readonly #page: WebPage;
  readonly #size: string;
  readonly #say: (line: string) => void;

  constructor(office: Office, page: WebPage, size: string, say: (line: string) => void) {
    this.#office = office;
    this.#page = page;
    this.#size = size;
    this.#say = say;
  }

  async run(): Promise<Map<string, Result>> {
    const { page } = this.#page;
    // An open view would poll the daemon during the other measurements.
    const park = () => page.goto(new URL("/page.css", page.url()).href);
    await park();
    for (const channel of channels.filter((one) => parts.includes(one))) {
      const subjects = await this.#subjects();
      for (const one of reads(subjects)) await this.#perform("read", channel, one);
      const fresh = `${this.#size}-${channel}-${seed}`;
      for (const one of changes({ ...subjects, fresh })) await this.#perform("work", channel, one);
    }
    await page.goto(new URL("/", page.url()).href);
    for (const screen of parts.includes("screens") ? screens : [])
      await this.#measure("read", `the screen ${screen}`, () => this.#show(screen));
    if (parts.includes("screens")) await this.#searchShares();
    await park();
    if (parts.includes("rest")) await this.#measure("work", "a minute at rest", () => delay(restMs));
    if (parts.includes("failover")) {
      const ms = 1000 * (await this.#office.failOver());
      this.#note("a failover", {
        kind: "duration",
        cost: { ms, processorMs: 0, programs: 0, cephCommands: 0 },
      });
    }
    if (parts.includes("backup")) {
      await this.#office.untilScheduled();
      await this.#perform("duration", "socket", backupRun);
      for (const one of [backupRun, ...sweeps]) await this.#perform("duration", "socket", one);
    }
    return this.results;
  }

  async #subjects(): Promise<Subjects> {
    const { api } = this.#office;
    const backup = (await api.backups({ name: "usb" })).at(-1)?.id ?? "";
    const { sources } = await api.backupContents({ name: "usb", id: backup });
    const copy = sources.find(({ source }) => source === "share:files")?.snapshot ?? "";
    const job = (await api.jobs()).findLast(({ kind }) => kind.startsWith("share."))?.id ?? "";
    return { fresh: "", job, backup, copy };
  }

  async #perform(kind: Result["kind"], channel: Channel, one: Case): Promise<void> {
    const perform = performer(channel, one, this.#office, this.#page);
    const title = `${one.route} by ${channel}`;
    if (perform !== null)
      return this.#measure(kind, this.results.has(title) ? `${title}, second case` : title, perform);
    // The next steps of the sequence need this step's effect.
    if (kind === "work")
      await performer("socket", one, this.#office, this.#page)?.().catch((error) =>
        this.#say(`${title}: ${messageOf(error)}`),
      );
  }

  async #measure(kind: Result["kind"], title: string, action: () => Promise<unknown>): Promise<void> {
    this.#note(title, { kind, cost: await costOf(this.#office.lab, action).catch(messageOf) });
  }

  #note(title: string, result: Result): void {
    this.results.set(title, result);
    this.#say(`${this.#size}: ${title}: ${costText(result.cost)}`);
  }

  /** The small cluster's list has no search field. */
  async #searchShares(): Promise<void> {
    await this.#measure("read", "the screen Shares, second visit", () => this.#show("Shares"));
    const field = this.#page.card("Your shares").getByRole("searchbox");
    await this.#measure("read", "a search in the screen Shares", async () => {
      if (await field.isVisible()) await field.fill("cafe TEAM");
      await this.#page.row("Café team").waitFor();
    });
  }

  async #show(screen: string): Promise<void> {
    const { page } = this.#page;
    await this.#page.go(screen);
    await page.locator("[aria-current=page]", { hasText: screen }).first().waitFor({ state: "attached" });
    await page.locator("main:has(.card):not(:has(.loading))").waitFor();
  }
}

function costText(cost: Cost | string): string {
  if (typeof cost === "string") return `FAILED: ${cost.slice(0, 300)}`;
  const { ms, processorMs, programs, cephCommands } = cost;
  return `${ms.toFixed(0)} ms, processor ${processorMs.toFixed(0)} ms, ${programs} programs, ${cephCommands} Ceph commands`;
}

/** The worst ratio comes first, and failed work before it. */
function compare(small: Map<string, Result>, large: Map<string, Result>): Comparison[] {
  const rows = [...large].map(([title, { kind, cost }]) => {
    const { figure, ...aims } = kinds[kind];
    const before = small.get(title)?.cost ?? "not measured";
    const value = (one: Cost | string): number =>
      typeof one === "string" ? Number.NaN : Math.max(leastMs, one[figure]);
    const comparison: Comparison = {
      title: `${title} (small: ${costText(before)}; large: ${costText(cost)})`,
      unit: figure === "ms" ? "ms" : "ms of processor time",
      reference: "the small cluster",
      ...aims,
      ours: async () => value(cost),
      theirs: async () => value(before),
    };
    return { comparison, ratio: value(cost) / value(before) || Number.MAX_VALUE };
  });
  return rows.sort((a, b) => b.ratio - a.ratio).map(({ comparison }) => comparison);
}

export const bench: Bench = {
  name: "everyday",
  about:
    "every route by socket, command and page, on a small cluster and on one with 300 users and 360 shares",
  runs: 1,
  warmUps: 0,
  async open(say) {
    say(`EVERYDAY_SEED=${seed}`);
    await using stack = new AsyncDisposableStack();
    const lab = stack.adopt(await countingLab("bench-day", { nodes: 3 }), (one) => one.down());
    const office = await Office.create(lab);
    await office.host.sh("microceph backup run");
    const page = stack.use(await WebPage.open(lab, "n1", clientHost));
    const small = await new Survey(office, page, "small", say).run();
    await office.grow(growth(seed));
    const large = await new Survey(office, page, "large", say).run();
    return { comparisons: compare(small, large), dispose: async () => undefined };
  },
};
