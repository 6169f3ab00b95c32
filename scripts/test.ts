// All tests, one project after the other, and the sum as the last line: N passed, N failed, N skipped
//   test.ts [--project lint|types|unit|sim|lab|long|vm]… [vitest argument…]
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { lintScripts } from "./lint/linters.ts";
import {
  addCounts,
  type Counts,
  countFiles,
  countReport,
  durationLines,
  failedFiles,
  failures,
  flakyTests,
  replaceCounts,
  type StrayError,
  skipReasons,
  strayErrors,
  summaryLine,
  wholeStep,
} from "./test-counts.ts";

const root = join(import.meta.dirname, "..");
const tools = join(root, "node_modules");

/** Run a tool of node_modules with this Node; its exit code. */
function runTool(
  script: string,
  args: readonly string[],
  environment: NodeJS.ProcessEnv = {},
): Promise<number> {
  return new Promise((resolve) => {
    const env = { ...process.env, ...environment };
    const child = spawn(process.execPath, [join(tools, script), ...args], {
      cwd: root,
      env,
      stdio: "inherit",
    });
    child.once("error", () => resolve(127));
    child.once("close", (code) => resolve(code ?? 1));
  });
}

/** A vitest run: what it came to, its JSON report, and the errors that no test caught. */
interface Run {
  readonly counts: Counts;
  readonly text: string;
  readonly stray: readonly StrayError[];
}

function readIfThere(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}

async function vitest(project: string, args: readonly string[], folder: string): Promise<Run> {
  const file = join(folder, `${project}.json`);
  const strayFile = join(folder, `${project}.stray.json`);
  const durationsFile = join(folder, `${project}.durations.json`);
  for (const former of [file, strayFile, durationsFile]) rmSync(former, { force: true });
  const options = [
    ...["run", "--project", project, "--passWithNoTests"],
    ...["--reporter=default", "--reporter=json", `--outputFile.json=${file}`],
    `--reporter=${join(import.meta.dirname, "stray-errors.ts")}`,
    `--reporter=${join(import.meta.dirname, "test-durations.ts")}`,
    ...args,
  ];
  const environment = { MICROCEPH_STRAY_ERRORS: strayFile, MICROCEPH_DURATIONS: durationsFile };
  const code = await runTool("vitest/vitest.mjs", options, environment);
  // Without a report the run itself failed.
  const text = readIfThere(file);
  const stray = strayErrors(readIfThere(strayFile));
  for (const { test, said } of failures(text, stray))
    told.push(`FAILED ${test}\n${said.replace(/^/gm, "    ")}`);
  for (const [reason, count] of skipReasons(text)) console.log(`${count} skipped: ${reason}`);
  const listed = onCeph.includes(project) ? Number.POSITIVE_INFINITY : slowestListed;
  const slowest = durationLines(readIfThere(durationsFile), listed);
  if (slowest.length > 0) durations.push(`Slowest files of ${project}:`, ...slowest);
  return { counts: countReport(text, code, stray), text, stray };
}

const onCeph = ["lab", "long", "vm"];

/** The summary lists the duration of every file on real Ceph, and of this many files of each other project. */
const slowestListed = 5;
const durations: string[] = [];

/** More files than these are not bad luck. */
const filesRunAgain = 3;

/** What failed at any try, said again at the end: what a log keeps of a long run is often its end alone. */
const told: string[] = [];

/** Printed just before the last line, so that nobody overlooks a test that passed only on retry. */
const remarks: string[] = [];

/**
 * Tests on real parts share a machine with whatever else runs there. A file that fails is run once more, while
 * no other lab runs: what fails twice has failed, and what does not is named at the end.
 */
async function onRealParts(project: string, args: readonly string[], folder: string): Promise<Counts> {
  const first = await vitest(project, args, folder);
  const failed = failedFiles(first.text, first.stray);
  if (args.length > 0 || failed.length === 0 || failed.length > filesRunAgain) return first.counts;
  console.log(`\n== ${project}, again: ${failed.map((file) => basename(file)).join(", ")}`);
  const second = await vitest(project, ["--no-file-parallelism", ...failed], folder);
  const before = countFiles(first.text, failed, first.stray);
  // A second run that found fewer tests proves nothing.
  if (testsIn(second.counts) < testsIn(before)) return first.counts;
  for (const test of flakyTests(failures(first.text, first.stray), failures(second.text, second.stray)))
    remarks.push(`FLAKY (passed only on retry): ${test}`);
  return replaceCounts(first.counts, before, second.counts);
}

const testsIn = ({ passed, failed, skipped }: Counts): number => passed + failed + skipped;

type Step = (args: readonly string[], folder: string) => Promise<Counts>;

const steps: Readonly<Record<string, Step>> = {
  lint: async () =>
    [await runTool("@biomejs/biome/bin/biome", ["check", "."]), ...lintScripts()]
      .map(wholeStep)
      .reduce(addCounts),
  types: async () => wholeStep(await runTool("typescript/bin/tsc", ["--build", ".", "src/web"])),
  unit: async (args, folder) => (await vitest("unit", args, folder)).counts,
  sim: async (args, folder) => (await vitest("sim", args, folder)).counts,
  lab: (args, folder) => onRealParts("lab", args, folder),
  long: (args, folder) => onRealParts("long", args, folder),
  vm: (args, folder) => onRealParts("vm", args, folder),
};

/** These take long, and have commands of their own. */
const byName = ["long", "vm"];

/** Projects asked for, and what is left for vitest. Without any it is all but those. */
function parse(args: readonly string[]): { projects: string[]; rest: string[] } {
  const projects: string[] = [];
  const rest: string[] = [];
  for (let at = 0; at < args.length; at += 1) {
    const arg = args[at] ?? "";
    const named = arg === "--project" ? args[++at] : /^--project=(.*)$/.exec(arg)?.[1];
    if (named === undefined) rest.push(arg);
    else projects.push(named);
  }
  const usual = Object.keys(steps).filter((project) => !byName.includes(project));
  return { projects: projects.length > 0 ? projects : usual, rest };
}

const { projects, rest } = parse(process.argv.slice(2));
const unknown = projects.find((project) => steps[project] === undefined);
if (unknown !== undefined) {
  console.error(`Error: --project takes ${Object.keys(steps).join(", ")}, not "${unknown}" [USAGE]`);
  process.exit(2);
}

const folder = mkdtempSync(join(tmpdir(), "microceph-test-"));

let sum: Counts = { passed: 0, failed: 0, skipped: 0 };
let labSkipped = 0;
const lines: string[] = [];
for (const project of projects) {
  console.log(`\n== ${project}`);
  const begin = performance.now();
  const counts = (await steps[project]?.(rest, folder)) ?? { passed: 0, failed: 1, skipped: 0 };
  sum = addCounts(sum, counts);
  if (onCeph.includes(project)) labSkipped += counts.skipped;
  const seconds = (performance.now() - begin) / 1000;
  lines.push(`${project.padEnd(6)} ${summaryLine(counts)} (${seconds.toFixed(1)} s)`);
}
rmSync(folder, { recursive: true, force: true });

if (durations.length > 0) console.log(`\n${durations.join("\n")}`);
if (told.length > 0) console.log(`\n${told.join("\n")}`);
console.log(`\n${[...lines, ...remarks].join("\n")}`);
const incomplete = labSkipped > 0 && process.env.CI === "true" && rest.length === 0;
if (incomplete)
  console.log(`Failed: ${labSkipped} tests on real Ceph were skipped, and CI=true asks for all of them.`);
console.log(summaryLine(sum));
process.exitCode = sum.failed > 0 || incomplete ? 1 : 0;
