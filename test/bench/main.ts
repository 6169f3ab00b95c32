import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { LabError } from "#scripts/lab/lab-error.ts";
import { labConfig } from "#scripts/lab/node-daemon.ts";
import type { Bench } from "./bench.ts";
import { type Figures, figuresOf, report } from "./figures.ts";
import { benchOptions, usage } from "./options.ts";
import { watchStolen } from "./stolen.ts";

/** Loaded when asked for: a benchmark of the CLI does not load libp2p. */
const benches: Readonly<Record<string, () => Promise<{ readonly bench: Bench }>>> = {
  "backup-changes": () => import("./backup-changes.ts"),
  "backup-restic": () => import("./backup-restic.ts"),
  "backup-scan": () => import("./backup-scan.ts"),
  bootstrap: () => import("./bootstrap.ts"),
  cli: () => import("./cli.ts"),
  decade: () => import("./decade.ts"),
  discovery: () => import("./discovery.ts"),
  disks: () => import("./disks.ts"),
  erasure: () => import("./erasure.ts"),
  events: () => import("./events.ts"),
  everyday: () => import("./everyday.ts"),
  formation: () => import("./formation.ts"),
  growth: () => import("./growth.ts"),
  image: () => import("./image.ts"),
  join: () => import("./join.ts"),
  lease: () => import("./lease.ts"),
  members: () => import("./members.ts"),
  memory: () => import("./memory.ts"),
  package: () => import("./package.ts"),
  page: () => import("./page.ts"),
  placement: () => import("./placement.ts"),
  probes: () => import("./probes.ts"),
  rest: () => import("./rest.ts"),
  "rest-disks": () => import("./rest-disks.ts"),
  runtime: () => import("./runtime.ts"),
  "s3-reads": () => import("./s3-reads.ts"),
  "shares-encryption": () => import("./shares-encryption.ts"),
  "shares-import": () => import("./shares-import.ts"),
  "shares-rebuild": () => import("./shares-rebuild.ts"),
  "shares-speed": () => import("./shares-speed.ts"),
  spread: () => import("./spread.ts"),
  throughput: () => import("./throughput.ts"),
  trends: () => import("./trends.ts"),
};

const settings = readFileSync(process.env.MICROCEPH_LAB_CEPH_CONFIG ?? labConfig, "utf8");

interface Turns {
  readonly runs: number;
  /** Leave out comparisons that have no aim. */
  readonly aimsOnly: boolean;
}

async function measure(bench: Bench, { runs, aimsOnly }: Turns, signal: AbortSignal): Promise<Figures[]> {
  const say = (line: string): void => console.error(`${bench.name}: ${line}`);
  // The lab's settings, but a new OSD measures its disk as a user's does.
  using folder = mkdtempDisposableSync(join(tmpdir(), "microceph-bench-"));
  process.env.MICROCEPH_LAB_CEPH_CONFIG = join(folder.path, "ceph.conf");
  writeFileSync(process.env.MICROCEPH_LAB_CEPH_CONFIG, settings.replace(/^osd mclock skip.*/m, ""));
  const { comparisons, dispose } = await bench.open(say);
  try {
    const all: Figures[] = [];
    for (const comparison of comparisons) {
      if (aimsOnly && (comparison.aim ?? comparison.absoluteAim) === undefined) continue;
      const ours: number[] = [];
      const theirs: number[] = [];
      for (let turn = -bench.warmUps; turn < runs; turn += 1) {
        const stolen = watchStolen();
        const own = await comparison.ours(signal);
        const reference = await comparison.theirs?.(signal);
        if (turn < 0) continue;
        ours.push(own);
        if (reference !== undefined) theirs.push(reference);
        say(
          `${comparison.title}: ${own.toFixed(2)} ${comparison.unit}, reference ${reference?.toFixed(2) ?? "-"}, ${stolen()}`,
        );
      }
      all.push(figuresOf(comparison, ours, theirs));
    }
    return all;
  } finally {
    await dispose();
  }
}

async function main(): Promise<void> {
  const { action, names, runs, aimsOnly, json } = benchOptions(process.argv.slice(2), Object.keys(benches));
  if (action === "help") {
    console.log(usage);
    return;
  }
  if (action === "list") {
    for (const load of Object.values(benches)) {
      const { bench } = await load();
      console.log(`${bench.name.padEnd(14)} ${bench.about}`);
    }
    return;
  }
  const stop = new AbortController();
  for (const name of ["SIGINT", "SIGTERM"] as const) process.once(name, () => stop.abort());
  const stolen = watchStolen();
  const results: Record<string, Figures[]> = {};
  for (const load of names.flatMap((name) => benches[name] ?? [])) {
    const { bench } = await load();
    results[bench.name] = await measure(bench, { runs: runs ?? bench.runs, aimsOnly }, stop.signal);
  }
  console.log(`load ${loadavg()[0]?.toFixed(1)}, ${stolen()}, ${new Date().toISOString()}`);
  for (const [name, figures] of Object.entries(results)) console.log(report(name, figures));
  if (json !== undefined) writeFileSync(json, `${JSON.stringify(results, null, 2)}\n`);
}

await main().catch((error: unknown) => {
  if (!(error instanceof LabError && error.code === "USAGE")) throw error;
  console.error(`Error: ${error.message} [${error.code}]`);
  process.exitCode = 2;
});
