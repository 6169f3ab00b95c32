// What a run of tests comes to, and how it is printed.

/** A test that has failed or was skipped. */
export interface Finding {
  /** The path of the test file in the checkout, or the name of a step that has no files, such as `types`. */
  readonly file: string;
  /** The suites and the title of the test; empty if the finding concerns the whole file. */
  readonly test: string;
  /** The error, or the reason for the skip. */
  readonly text: string;
}

export interface Report {
  readonly passed: number;
  readonly failed: readonly Finding[];
  readonly skipped: readonly Finding[];
  readonly durations: readonly { readonly file: string; readonly seconds: number }[];
}

export const emptyReport: Report = { passed: 0, failed: [], skipped: [], durations: [] };

export function mergeReports(reports: readonly Report[]): Report {
  return {
    passed: reports.reduce((sum, { passed }) => sum + passed, 0),
    failed: reports.flatMap(({ failed }) => failed),
    skipped: reports.flatMap(({ skipped }) => skipped),
    durations: reports.flatMap(({ durations }) => durations),
  };
}

/** Reports a program, such as a linter, as one test. */
export function programReport(step: string, exitCode: number): Report {
  if (exitCode === 0) return { ...emptyReport, passed: 1 };
  return { ...emptyReport, failed: [{ file: step, test: "", text: `It exited with the code ${exitCode}.` }] };
}

/** Turns skips into failures. Tests that were skipped after a failure in their file remain skipped. */
export function forbidSkips(report: Report): Report {
  const followsFailure = ({ file }: Finding): boolean => report.failed.some((one) => one.file === file);
  const forbidden = report.skipped
    .filter((one) => !followsFailure(one))
    .map((one) => ({ ...one, text: `CI=true allows no skipped test on real Ceph: ${one.text}` }));
  return {
    ...report,
    failed: [...report.failed, ...forbidden],
    skipped: report.skipped.filter(followsFailure),
  };
}

export const nameOf = ({ file, test }: Pick<Finding, "file" | "test">): string =>
  test === "" ? file : `${file} > ${test}`;

const longestError = 2500;

export function failureLines({ failed }: Report): string[] {
  return failed.map(
    (one) => `FAILED ${nameOf(one)}\n${one.text.slice(0, longestError).replace(/^/gm, "    ")}`,
  );
}

/** Lists each reason once, followed by the files that it affects. */
export function skipLines({ skipped }: Report): string[] {
  return [...Map.groupBy(skipped, ({ text }) => text)].flatMap(([reason, tests]) => [
    `Skipped, because ${reason}:`,
    ...[...Map.groupBy(tests, ({ file }) => file)].map(
      ([file, own]) =>
        `    ${file} (${own.length > 1 ? `${own.length} tests` : own[0]?.test || "the whole file"})`,
    ),
  ]);
}

export function durationLines({ durations }: Report, limit: number): string[] {
  return durations
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, limit)
    .map(({ file, seconds }) => `${seconds.toFixed(0).padStart(6)} s  ${file}`);
}

/** The last line of a run. Other programs read it. */
export function summaryLine({ passed, failed, skipped }: Report): string {
  return `${passed} passed, ${failed.length} failed, ${skipped.length} skipped`;
}
