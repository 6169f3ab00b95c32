// The committed list of what has been tested, and how other versions compare with it.
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** A program that holds data or faces the network. */
export interface TestedProgram {
  readonly source: string;
  /** The binary package by which the program is requested. */
  readonly binary: string;
  /** The starts of the tested upstream versions, newest first. Later versions of a series bring only fixes. */
  readonly series: readonly string[];
  /** The earliest upstream version that may be used, if not every version is safe. */
  readonly minimum?: string;
  /** The version of the source package that was last recorded. */
  readonly version: string;
}

export interface TestedList {
  /** The Debian release that supplies the libraries. */
  readonly suite: string;
  /** These suites supply tested programs, and what `suite` lacks. A security archive also supplies newer libraries. */
  readonly otherSuites: readonly string[];
  readonly programs: readonly TestedProgram[];
  /** When Debian published the list of each suite that had the recorded versions. */
  readonly published: Readonly<Record<string, string>>;
  /** The hashes of the recorded programs' files. */
  readonly sha256: Readonly<Record<string, string>>;
}

export const testedListPath: string = join(import.meta.dirname, "tested.json");
/** `release` is the number of `suite`. */
export const tested: TestedList & { readonly release: string } = JSON.parse(
  readFileSync(testedListPath, "utf8"),
);

/** The list for a stable Debian release, whose series never change. */
export function stableRelease(suite: string): TestedList {
  return { suite, otherSuites: [], programs: [], published: {}, sha256: {} };
}

/** The numbers at the start of a Debian version, without its epoch. */
function numbersOf(version: string): number[] {
  return (/^(?:\d+:)?(\d+(?:\.\d+)*)/.exec(version)?.[1] ?? "").split(".").map(Number);
}

function compareNumbers(a: readonly number[], b: readonly number[]): number {
  return b.map((number, at) => (a[at] ?? 0) - number).find((difference) => difference !== 0) ?? 0;
}

export function isAllowed(version: string, { minimum = "0" }: TestedProgram): boolean {
  return compareNumbers(numbersOf(version), numbersOf(minimum)) >= 0;
}

export function isTested(version: string, program: TestedProgram): boolean {
  const isInSeries = program.series.some(
    (series) => compareNumbers(numbersOf(version), numbersOf(series)) === 0,
  );
  return isInSeries && isAllowed(version, program);
}

/** How far a version is from the newest tested series. It is 0 for every tested version. */
export function distance(version: string, program: TestedProgram): number {
  if (isTested(version, program)) return 0;
  const numbers = numbersOf(version);
  return numbersOf(program.series[0] ?? "").reduce(
    (sum, number, at) => sum * 1000 + Math.abs((numbers[at] ?? 0) - number),
    0,
  );
}

/** Describes each program among these packages that is not of a tested series. The keys are source packages. */
export function untestedAmong(
  packages: readonly { readonly name: string; readonly sourceVersion: string }[],
  { programs }: TestedList = tested,
): Map<string, string> {
  return new Map(
    programs.flatMap((program): [string, string][] => {
      const { source, binary, series } = program;
      const version = packages.find(({ name }) => name === binary)?.sourceVersion;
      if (version === undefined || isTested(version, program)) return [];
      return [[source, `${source} ${version} (tested: ${series.join(" and ")})`]];
    }),
  );
}
