// The runner on a small checkout whose test files are shell scripts. test/long/verify.test.ts has real labs.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { commandLine } from "#scripts/lab/processes.ts";
import { readSources } from "#scripts/verify/checkout.ts";
import { historyLines } from "#scripts/verify/failures.ts";
import { hasPassed, standingOf } from "#scripts/verify/results.ts";
import { Runner } from "#scripts/verify/runner.ts";
import { queueOf } from "#scripts/verify/schedule.ts";
import { ResultStore } from "#scripts/verify/store.ts";
import { suiteOf } from "#scripts/verify/suite.ts";

const passes = "echo '1 passed, 0 failed, 0 skipped'";
let directory: string;
let checkout: string;
let store: ResultStore;
let commit: string;
let seed: number;
let printed: string[];

beforeEach(() => {
  [commit, seed, printed] = ["1234567", 0, []];
  directory = mkdtempSync(join(tmpdir(), "microceph-verify-"));
  checkout = join(directory, "checkout");
  store = new ResultStore(join(directory, "store"));
  for (const part of ["scripts", "test/long"]) mkdirSync(join(checkout, part), { recursive: true });
  writeFileSync(join(checkout, "scripts/test.sh"), 'exec sh "$3"');
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const write = (name: string, script: string) =>
  writeFileSync(join(checkout, `test/long/${name}.test.ts`), script);
const files = () => suiteOf(readSources(checkout));
const standings = () => files().map((file) => standingOf(file, store.read()));

async function verify(signal = new AbortController().signal, names: string[] = []): Promise<string[]> {
  const machine = () => ({ processors: 2, load: 0, freeBytes: 2 ** 34 });
  const runner = new Runner(
    { checkout, minutes: 60, labs: 2, secondsBetweenStarts: 0 },
    {
      store,
      machine,
      files,
      newSeed: () => ++seed,
      commit: () => commit,
      print: (line) => printed.push(line),
      signal,
    },
  );
  const results = await runner.run(queueOf(standings(), names));
  return results.map(({ name, outcome }) => `${name} ${outcome}`).sort();
}

it("keeps the log of a failure, and next time runs only what has not passed", async () => {
  write("a", passes);
  write("b", "echo the reason >&2; exit 1");
  expect(await verify()).toEqual(["a passed", "b failed"]);
  expect(readFileSync(standings()[1]?.result?.log ?? "", "utf8")).toBe("the reason\n");
  write("b", passes);
  commit = "7654321";
  expect(await verify()).toEqual(["b passed"]);
  expect(await verify()).toEqual([]);
});

it("retries no file, and lets no later pass erase a failure", async () => {
  write("a", passes);
  write("b", `mkdir ../tried && echo ' FAIL  |long| b > reads' && exit 1; ${passes}`);
  expect(await verify()).toEqual(["a passed", "b failed"]);
  expect(await verify()).toEqual([]);
  expect(await verify(undefined, ["b"])).toEqual(["b flaky"]);
  expect(await verify(undefined, ["b"])).toEqual(["b flaky"]);
  expect(standings().map(hasPassed)).toEqual([true, false]);
  write("b", passes);
  commit = "7654321";
  expect(await verify()).toEqual(["b passed"]);
  expect(historyLines(store.failures())[1]).toContain("1 × b > reads (on 1234567;");
});

it("prints a fresh seed for each run, but keeps a seed that has failed until it passes", async () => {
  write("a", `: process.env.LIFE_SEED; [ $LIFE_SEED != 2 ] && ${passes}`);
  expect(await verify()).toEqual(["a passed"]);
  expect(await verify(undefined, ["a"])).toEqual(["a failed"]);
  write("a", `: process.env.LIFE_SEED; ${passes}`);
  commit = "7654321";
  await verify();
  await verify(undefined, ["a"]);
  expect(printed.join().match(/(?<=LIFE_SEED=)\d+/g)).toEqual(["1", "2", "2", "3"]);
});

it("does not count a result if the file changed while it ran", async () => {
  const script = `${passes}; echo >>"$0"`;
  write("a", script);
  await verify();
  expect(standings().map(hasPassed)).toEqual([false]);
  write("a", script);
  expect(standings().map(hasPassed)).toEqual([false]);
});

it("refuses a second run, and stops an interrupted file's processes without storing a result", async () => {
  const pidFile = join(directory, "pid");
  write("a", "sleep 600 & echo $! >../pid.new; mv ../pid.new ../pid; wait");
  const interrupt = new AbortController();
  const running = verify(interrupt.signal);
  await expect.poll(() => existsSync(pidFile), { timeout: 20_000 }).toBe(true);
  await expect(verify()).rejects.toMatchObject({ code: "LOCK_TIMEOUT" });
  interrupt.abort();
  expect(await running).toEqual([]);
  expect(commandLine(Number(readFileSync(pidFile, "utf8")))).toEqual([]);
  expect(store.read()).toEqual([]);
  expect(readdirSync(store.directory, { recursive: true }).join()).not.toContain("run-");
});
