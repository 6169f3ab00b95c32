// npm run verify: runs the tests that are too slow for `npm test`, and remembers what has passed.
import { readFileSync } from "node:fs";
import { availableParallelism, freemem, loadavg } from "node:os";
import { resolve } from "node:path";
import { messageOf } from "../src/errors/microceph-error.ts";
import { LabError } from "./lab/lab-error.ts";
import { checkout } from "./lab/layout.ts";
import { commitOf, readSources } from "./verify/checkout.ts";
import { exportResults, importResults } from "./verify/export.ts";
import { usage, type VerifyOptions, verifyOptions } from "./verify/options.ts";
import { type Standing, standingOf } from "./verify/results.ts";
import { Runner } from "./verify/runner.ts";
import { queueOf } from "./verify/schedule.ts";
import { statusText, summaryText } from "./verify/status.ts";
import { ResultStore, storeDirectory } from "./verify/store.ts";
import { selectFiles, suiteOf } from "./verify/suite.ts";

/** Forming a cluster is the busiest phase of a test, so two files should not be in it together. */
const secondsBetweenStarts = 20;

function readExport(path: string): string {
  try {
    // npm changes into the checkout, and passes on the directory in which the command was typed.
    return readFileSync(resolve(process.env.INIT_CWD ?? ".", path), "utf8");
  } catch (error) {
    throw new LabError("USAGE", `--from cannot read the export: ${messageOf(error)}`);
  }
}

function standings(store: ResultStore, names: readonly string[]): Standing[] {
  const results = store.read();
  return selectFiles(suiteOf(readSources(checkout)), names).map((file) => standingOf(file, results));
}

/** Returns the exit code. */
async function runQueue(store: ResultStore, { names, minutes, labs }: VerifyOptions): Promise<number> {
  const interrupt = new AbortController();
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => interrupt.abort());
  const processors = availableParallelism();
  const machine = () => ({ processors, load: loadavg()[0] ?? 0, freeBytes: freemem() });
  const queue = queueOf(standings(store, names), names);
  console.log(`Files to run: ${queue.length}. The results are stored in ${store.directory}.`);
  const runner = new Runner(
    { checkout, minutes, labs: labs ?? processors, secondsBetweenStarts },
    { store, machine, commit: () => commitOf(checkout), print: console.log, signal: interrupt.signal },
  );
  const results = await runner.run(queue);
  const left = queue.length - results.length;
  const reason = interrupt.signal.aborted ? "the run was interrupted" : "they do not fit into the time left";
  if (left > 0) console.log(`Files left for the next run, because ${reason}: ${left}`);
  console.log(summaryText(standings(store, names)));
  if (interrupt.signal.aborted) return 130;
  return results.some(({ outcome }) => outcome === "failed") ? 1 : 0;
}

async function main(options: VerifyOptions): Promise<void> {
  if (options.action === "help") return console.log(usage);
  const store = new ResultStore(storeDirectory());
  if (options.from !== undefined) store.add(importResults(readExport(options.from)));
  if (options.action === "run") process.exitCode = await runQueue(store, options);
  else if (options.action === "status") console.log(statusText(standings(store, options.names), Date.now()));
  else
    process.stdout.write(
      exportResults(standings(store, options.names).flatMap(({ result }) => result ?? [])),
    );
}

try {
  await main(verifyOptions(process.argv.slice(2)));
} catch (error) {
  if (!(error instanceof LabError)) throw error;
  console.error(`Error: ${error.message} [${error.code}]`);
  process.exitCode = error.exitCode;
}
