// Runs tests, one project after the other, and never retries one. The last line is: N passed, N failed, N skipped
//   test.ts                 lint, types, the quick unit tests and simulations, and the journey on real Ceph
//   test.ts --rest          the other files of the projects unit, sim and lab
//   test.ts [--project lint|types|unit|sim|lab|long|vm]… [vitest argument…]
import { spawnSync } from "node:child_process";
import { appendFileSync, mkdirSync, openSync } from "node:fs";
import { dirname, join } from "node:path";
import { checkout } from "./lab/layout.ts";
import { lintScripts } from "./lint/linters.ts";
import {
  durationLines,
  failureLines,
  forbidSkips,
  mergeReports,
  nameOf,
  programReport,
  type Report,
  skipLines,
  summaryLine,
} from "./test/report.ts";
import { runVitest } from "./test/run-vitest.ts";
import { partArguments } from "./test/selection.ts";
import { historyLines } from "./verify/failures.ts";
import { ResultStore, storeDirectory } from "./verify/store.ts";

const usualProjects = ["lint", "types", "unit", "sim", "lab"];
const allProjects = [...usualProjects, "long", "vm"];
const onCeph = ["lab", "long", "vm"];

interface Request {
  readonly projects: readonly string[];
  /** Null if the command line chooses the tests. Such a run prints vitest's own output, and stores no failures. */
  readonly part: "quick" | "rest" | null;
  readonly vitestArgs: readonly string[];
}

function refuse(message: string): never {
  console.error(`Error: ${message} [USAGE]`);
  process.exit(2);
}

function parse(args: readonly string[]): Request {
  if (args.length === 0) return { projects: usualProjects, part: "quick", vitestArgs: [] };
  if (args.join() === "--rest") return { projects: ["unit", "sim", "lab"], part: "rest", vitestArgs: [] };
  const projects: string[] = [];
  const vitestArgs: string[] = [];
  for (let at = 0; at < args.length; at += 1) {
    const arg = args[at] ?? "";
    const named = arg === "--project" ? (args[++at] ?? "") : /^--project=(.*)$/.exec(arg)?.[1];
    if (arg === "--rest") refuse("--rest takes no other arguments");
    if (named === undefined) vitestArgs.push(arg);
    else if (allProjects.includes(named)) projects.push(named);
    else refuse(`--project takes ${allProjects.join(", ")}, not "${named}"`);
  }
  return { projects: projects.length > 0 ? projects : usualProjects, part: null, vitestArgs };
}

const { projects, part, vitestArgs } = parse(process.argv.slice(2));
const logPath = join(checkout, `dist/test-logs/${part}.log`);
if (part !== null) mkdirSync(dirname(logPath), { recursive: true });
const log = part === null ? null : openSync(logPath, "w");

/** Runs a tool of node_modules with this Node, and returns its exit code. */
function runTool(script: string, ...args: string[]): number {
  const path = join(checkout, "node_modules", script);
  return spawnSync(process.execPath, [path, ...args], { cwd: checkout, stdio: "inherit" }).status ?? 1;
}

function lint(): Report {
  const biome = programReport("lint", runTool("@biomejs/biome/bin/biome", "check", "."));
  const obstacle = process.env.MICROCEPH_LINT_OBSTACLE;
  if (obstacle === undefined)
    return mergeReports([biome, ...lintScripts().map((code) => programReport("lint", code))]);
  return { ...biome, skipped: [{ file: "lint", test: "ruff, mypy and shellcheck", text: obstacle }] };
}

async function runProject(project: string): Promise<Report> {
  if (project === "lint") return lint();
  if (project === "types")
    return programReport(project, runTool("typescript/bin/tsc", "--build", ".", "src/web"));
  const args = part === null ? ["--passWithNoTests", ...vitestArgs] : partArguments(project, part);
  const report = await runVitest(["--project", project, ...args], {
    cwd: checkout,
    output: log ?? "inherit",
    onProgress: (line) => log !== null && console.log(`   ${line}`),
  });
  const mustRun = onCeph.includes(project) && process.env.CI === "true" && vitestArgs.length === 0;
  return mustRun ? forbidSkips(report) : report;
}

/** Adds this run's failures to the history, and returns the history. */
function remember({ failed }: Report): string[] {
  const store = new ResultStore(storeDirectory());
  const [commit, at] = [process.env.MICROCEPH_TEST_COMMIT || "unknown", new Date().toISOString()];
  store.addFailures(failed.map((one) => ({ test: nameOf(one), commit, at })));
  return historyLines(store.failures());
}

const reports: Report[] = [];
for (const project of projects) {
  console.log(`== ${project}`);
  const began = performance.now();
  const report = await runProject(project);
  reports.push(report);
  console.log(`   ${summaryLine(report)} (${((performance.now() - began) / 1000).toFixed(0)} s)`);
}

const total = mergeReports(reports);
const lines = skipLines(total);
if (log !== null) {
  appendFileSync(log, `\nThe slowest files:\n${durationLines(total, 60).join("\n")}\n`);
  lines.push(...remember(total), `The whole output and the slowest files are in ${logPath}.`);
}
// The failures come last, because the log of a CI service often keeps only its end.
console.log(["", ...lines, ...failureLines(total), summaryLine(total)].join("\n"));
process.exitCode = total.failed.length > 0 ? 1 : 0;
