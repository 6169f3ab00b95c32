import { basename } from "node:path";

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

/** Vitest's JSON report, as far as it is used. */
interface Report {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly numTodoTests: number;
  readonly testResults: readonly {
    readonly name?: string;
    readonly status: string;
    /** Why the file could not be run. */
    readonly message?: string;
    readonly assertionResults: readonly {
      readonly status: string;
      readonly title?: string;
      readonly ancestorTitles?: readonly string[];
      readonly failureMessages?: readonly string[];
    }[];
  }[];
}

/** Null for what is no report. */
function read(text: string): Report | null {
  try {
    return JSON.parse(text) as Report;
  } catch {
    return null;
  }
}

/** An error that no test caught; vitest's JSON report has none of them. */
export interface StrayError {
  readonly file?: string;
  /** The test that ran meanwhile. */
  readonly test?: string;
  readonly said: string;
}

/** What the reporter `stray-errors.ts` wrote; none if it wrote nothing. */
export function strayErrors(text: string): readonly StrayError[] {
  return text === "" ? [] : (JSON.parse(text) as StrayError[]);
}

/**
 * Count a vitest run by its JSON report, stray errors and exit code. A file that could not be loaded counts as one
 * failed test, and so do a stray error and a run that failed for any other reason.
 */
export function countReport(text: string, exitCode: number, stray: readonly StrayError[] = []): Counts {
  const report = read(text);
  if (report === null) return { passed: 0, failed: 1, skipped: 0 };
  // A file with a failed hook has a failed status though none of its tests failed.
  const brokenFiles = report.testResults.filter(
    (file) => file.status === "failed" && !file.assertionResults.some((test) => test.status === "failed"),
  ).length;
  const failed = report.numFailedTests + brokenFiles + stray.length;
  return {
    passed: report.numPassedTests,
    failed: failed === 0 && exitCode !== 0 ? 1 : failed,
    skipped: report.numPendingTests + report.numTodoTests,
  };
}

/** Test files of which something failed, as the report names them; none if the report cannot be read. */
export function failedFiles(text: string, stray: readonly StrayError[] = []): readonly string[] {
  const failed = (read(text)?.testResults ?? []).flatMap(({ name, status }) =>
    status === "failed" && name !== undefined ? [name] : [],
  );
  return [...new Set([...failed, ...stray.flatMap(({ file }) => file ?? [])])];
}

/** Characters of what one test said when it failed: what was expected, and what was seen last. */
const longestWords = 1500;

export interface Failure {
  /** The name of the test file, without its directory. */
  readonly file: string;
  /** The file, suites and title of the test; only the file if the file failed as a whole. */
  readonly test: string;
  readonly said: string;
}

/** What failed, by its file, suites and name, with what it said first; no tests if the report cannot be read. */
export function failures(text: string, stray: readonly StrayError[] = []): readonly Failure[] {
  const outside = stray.map(({ file, test, said }) => ({
    file: basename(file ?? "?"),
    test: `${basename(file ?? "?")}, an error that no test caught${test === undefined ? "" : `, during ${test}`}`,
    said: said.slice(0, longestWords),
  }));
  const tests = (read(text)?.testResults ?? []).flatMap(
    ({ name = "?", status, message, assertionResults }) => {
      const file = basename(name);
      const failed = assertionResults.filter((test) => test.status === "failed");
      if (failed.length === 0)
        return status === "failed"
          ? [{ file, test: file, said: (message ?? "").slice(0, longestWords) }]
          : [];
      return failed.map(({ ancestorTitles = [], title = "", failureMessages = [] }) => ({
        file,
        test: [file, ...ancestorTitles, title].join(" > "),
        said: failureMessages.join("\n").slice(0, longestWords),
      }));
    },
  );
  return [...tests, ...outside];
}

/** Returns the names of the tests that failed in the first run and did not fail in the second run. */
export function flakyTests(first: readonly Failure[], second: readonly Failure[]): readonly string[] {
  // After a failure that names no test, such as a failed hook, the file's tests may not have run at all.
  const failedAgain = ({ file, test }: Failure): boolean =>
    second.some((again) => again.test === test || (again.file === file && again.test === again.file));
  return [...new Set(first.filter((failure) => !failedAgain(failure)).map(({ test }) => test))];
}

/** Tests of these files in a report, by how they ended; a file that broke as a whole counts as one failed. */
export function countFiles(
  text: string,
  files: readonly string[],
  stray: readonly StrayError[] = [],
): Counts {
  const { testResults } = JSON.parse(text) as Report;
  const outside = stray.filter(({ file }) => files.includes(file ?? "")).length;
  let sum: Counts = { passed: 0, failed: outside, skipped: 0 };
  for (const file of testResults.filter(({ name }) => files.includes(name ?? ""))) {
    const passed = file.assertionResults.filter(({ status }) => status === "passed").length;
    const failed = file.assertionResults.filter(({ status }) => status === "failed").length;
    const broken = failed === 0 && file.status === "failed" ? 1 : 0;
    const skipped = file.assertionResults.length - passed - failed;
    sum = addCounts(sum, { passed, failed: failed + broken, skipped });
  }
  return sum;
}

/** Why tests were skipped, as their names or those of their suites say it, with the number of tests. */
export function skipReasons(text: string): ReadonlyMap<string, number> {
  const reasons = new Map<string, number>();
  const report = read(text);
  if (report === null) return reasons;
  for (const test of report.testResults.flatMap((file) => file.assertionResults)) {
    if (test.status === "passed" || test.status === "failed") continue;
    for (const title of [...(test.ancestorTitles ?? []), test.title ?? ""]) {
      const reason = /\(skipped: (.*)\)$/.exec(title)?.[1];
      if (reason !== undefined) reasons.set(reason, (reasons.get(reason) ?? 0) + 1);
    }
  }
  return reasons;
}

/** A step that is one test as a whole. */
export function wholeStep(exitCode: number): Counts {
  return exitCode === 0 ? { passed: 1, failed: 0, skipped: 0 } : { passed: 0, failed: 1, skipped: 0 };
}

export function addCounts(a: Counts, b: Counts): Counts {
  return { passed: a.passed + b.passed, failed: a.failed + b.failed, skipped: a.skipped + b.skipped };
}

/** What a run comes to when some of its files were run again: the second time counts for those. */
export function replaceCounts(all: Counts, first: Counts, second: Counts): Counts {
  return addCounts(all, {
    passed: second.passed - first.passed,
    failed: second.failed - first.failed,
    skipped: second.skipped - first.skipped,
  });
}

export interface FileDuration {
  readonly file: string;
  readonly seconds: number;
}

/** Lists the slowest files, one in each line, from what the reporter `test-durations.ts` wrote. */
export function durationLines(text: string, limit: number): string[] {
  const durations = text === "" ? [] : (JSON.parse(text) as FileDuration[]);
  return durations
    .sort((a, b) => b.seconds - a.seconds)
    .slice(0, limit)
    .map(({ file, seconds }) => `${seconds.toFixed(0).padStart(6)} s  ${file}`);
}

/** The last line of a test run; the form is fixed. */
export function summaryLine(counts: Counts): string {
  return `${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`;
}
