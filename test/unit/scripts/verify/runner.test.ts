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
import { commandLine } from "../../../../scripts/lab/processes.ts";
import { readSources } from "../../../../scripts/verify/checkout.ts";
import { hasPassed, standingOf } from "../../../../scripts/verify/results.ts";
import { Runner } from "../../../../scripts/verify/runner.ts";
import { queueOf } from "../../../../scripts/verify/schedule.ts";
import { ResultStore } from "../../../../scripts/verify/store.ts";
import { suiteOf } from "../../../../scripts/verify/suite.ts";

const passes = "echo '1 passed, 0 failed, 0 skipped'";
let directory: string;
let checkout: string;
let store: ResultStore;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "microceph-verify-"));
  checkout = join(directory, "checkout");
  store = new ResultStore(join(directory, "store"));
  for (const part of ["scripts", "test/long"]) mkdirSync(join(checkout, part), { recursive: true });
  writeFileSync(join(checkout, "scripts/test.sh"), 'exec sh "$3"');
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const write = (name: string, script: string) =>
  writeFileSync(join(checkout, `test/long/${name}.test.ts`), script);
const standings = () => suiteOf(readSources(checkout)).map((file) => standingOf(file, store.read()));

async function verify(signal = new AbortController().signal): Promise<string[]> {
  const machine = () => ({ processors: 2, load: 0, freeBytes: 2 ** 34 });
  const runner = new Runner(
    { checkout, minutes: 60, labs: 2, secondsBetweenStarts: 0 },
    { store, machine, commit: () => "1234567", print: () => undefined, signal },
  );
  const results = await runner.run(queueOf(standings(), []));
  return results.map(({ name, outcome }) => `${name} ${outcome}`).sort();
}

it("keeps the log of a failure, and next time runs only what has not passed", async () => {
  write("a", passes);
  write("b", "echo the reason >&2; exit 1");
  expect(await verify()).toEqual(["a passed", "b failed"]);
  expect(readFileSync(standings()[1]?.result?.log ?? "", "utf8")).toBe("the reason\n");
  write("b", passes);
  expect(await verify()).toEqual(["b passed"]);
  expect(await verify()).toEqual([]);
});

it("runs a file again alone if it has failed beside another file", async () => {
  write("a", passes);
  write("b", `mkdir ../tried && exit 1; ${passes}`);
  expect(await verify()).toEqual(["a passed", "b flaky"]);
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
