import { z } from "zod";
import { ciName, type TestFile } from "./suite.ts";

/**
 * A `flaky` file passed after it had failed on the same code, and still counts as failed. In a `skipped` file, some
 * tests could not run.
 */
export const outcomes = ["passed", "flaky", "skipped", "failed"] as const;
export type Outcome = (typeof outcomes)[number];

export const resultSchema = z.object({
  name: z.string().regex(/^[\w/-]{1,100}$/),
  outcome: z.enum(outcomes),
  fingerprint: z.string().regex(/^[0-9a-f]{8}$/),
  /** Ends with `+` if the checkout had uncommitted changes. */
  commit: z.string().regex(/^[0-9a-f]{7,40}\+?$/),
  endedAt: z.iso.datetime(),
  seconds: z.int().min(0),
  /** Null if the machine could not measure the processor time. */
  cpuSeconds: z.int().min(0).nullable(),
  /** Absent if the file ran with its own default seeds. */
  seed: z.int().min(0).optional(),
  /** The path of the output of a run that did not pass. */
  log: z.string().optional(),
});
export type Result = z.infer<typeof resultSchema>;

/** Replaces the fingerprint if an input changed during the run, so that the result counts for no version of the code. */
export const noFingerprint = "00000000";

/** Parses one record from each line. A line that a crash has cut off is ignored. */
export function parseLines<T>(text: string, schema: z.ZodType<T>): T[] {
  return text.split("\n").flatMap((line) => {
    try {
      return [schema.parse(JSON.parse(line))];
    } catch {
      return [];
    }
  });
}

/** What is known about a test file. */
export interface Standing {
  readonly file: TestFile;
  /** The latest result on the current code, or else the latest result on any code. */
  readonly result: Result | undefined;
  readonly isCurrent: boolean;
  /** The latest failure that no pass with the same seed on changed code has followed. */
  readonly openFailure: Result | undefined;
}

export function standingOf(file: TestFile, results: readonly Result[]): Standing {
  const own = results
    .filter(({ name }) => name === file.name)
    .sort((a, b) => Date.parse(a.endedAt) - Date.parse(b.endedAt));
  const current = own.findLast(({ fingerprint }) => fingerprint === file.fingerprint);
  const openFailure = own.findLast(
    (one, index) =>
      isFailure(one) &&
      !own.slice(index).some(({ outcome, seed }) => outcome === "passed" && seed === one.seed),
  );
  return { file, result: current ?? own.at(-1), isCurrent: current !== undefined, openFailure };
}

export const hasPassed = ({ result, isCurrent }: Standing): boolean =>
  isCurrent && result?.outcome === "passed";

export const isFailure = (result: Result | undefined): boolean =>
  result?.outcome === "failed" || result?.outcome === "flaky";

export const hasFailed = ({ result, isCurrent }: Standing): boolean => isCurrent && isFailure(result);

/** Judges a run by its exit code, and by the totals that vitest and our own runners print. */
export function outcomeOf(
  exitCode: number | null,
  output: string,
  before: Standing,
  commit: string,
): Outcome {
  const totals = output.match(/^(?: +Tests +\d.*|\d+ passed, \d+ failed, \d+ skipped)$/gm)?.join("\n") ?? "";
  if (exitCode !== 0) return "failed";
  if (before.file.name !== ciName && /\b[1-9]\d* skipped/.test(totals)) return "skipped";
  // A run that found no test proves nothing.
  if (!/\b[1-9]\d* passed/.test(totals)) return "failed";
  const { openFailure, file } = before;
  const isSameCommit = openFailure?.commit === commit && !commit.endsWith("+");
  return hasFailed(before) || isSameCommit || openFailure?.fingerprint === file.fingerprint
    ? "flaky"
    : "passed";
}
