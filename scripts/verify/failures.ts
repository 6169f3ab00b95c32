// The history of failed tests. A later pass erases nothing, so a test that fails now and then stays visible.
import { z } from "zod";

export const failureSchema = z.object({
  /** The test's file, suites and title. */
  test: z.string().min(1),
  /** Ends with `+` if the checkout had uncommitted changes. */
  commit: z.string().max(41),
  at: z.iso.datetime(),
});
export type Failure = z.infer<typeof failureSchema>;

/** Returns the tests that vitest or a package trial reports as failed, or else the file that has run. */
export function failedTests(output: string, path: string): string[] {
  const lines = output.matchAll(/^(?: FAIL +(?:\|\w+\| +)?(.+?)(?: \[ \S+ \])?|trial: FAILED: (.+))$/gm);
  const tests = [...lines].map(([, test, check]) => test ?? `${path} > ${check}`);
  return tests.length === 0 ? [path] : [...new Set(tests)];
}

/** Lists at most `limit` tests with their failures, the most recent first. */
export function historyLines(failures: readonly Failure[], limit = 10): string[] {
  const newestFirst = failures.toSorted((a, b) => b.at.localeCompare(a.at));
  const tests = Map.groupBy(newestFirst, ({ test }) => test.replace(/(?<=_SEED=)\d+/g, "N"));
  const lines = [...tests].slice(0, limit).map(([test, own]) => {
    const commits = [...new Set(own.map(({ commit }) => commit))].join(", ");
    return `  ${own.length} × ${test} (on ${commits}; last on ${own[0]?.at.slice(0, 10)})`;
  });
  if (tests.size > limit) lines.push("  To list all of them, run: npm run verify -- --status");
  return lines.length === 0 ? [] : [`Tests that have failed so far (${tests.size}):`, ...lines];
}
