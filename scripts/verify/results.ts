import { z } from "zod";
import type { TestFile } from "./suite.ts";

/** A `flaky` file passed after it had failed on the same code. In a `skipped` file, some tests could not run. */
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
  /** The path of the output of a run that did not pass. */
  log: z.string().optional(),
});
export type Result = z.infer<typeof resultSchema>;

/** Replaces the fingerprint if an input changed during the run, so that the result counts for no version of the code. */
export const noFingerprint = "00000000";

/** Parses one result from each line. A line that a crash has cut off is ignored. */
export function parseResults(text: string): Result[] {
  return text.split("\n").flatMap((line) => {
    try {
      return [resultSchema.parse(JSON.parse(line))];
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
}

export function standingOf(file: TestFile, results: readonly Result[]): Standing {
  const own = results
    .filter(({ name }) => name === file.name)
    .sort((a, b) => Date.parse(a.endedAt) - Date.parse(b.endedAt));
  const current = own.findLast(({ fingerprint }) => fingerprint === file.fingerprint);
  return { file, result: current ?? own.at(-1), isCurrent: current !== undefined };
}

export const hasPassed = ({ result, isCurrent }: Standing): boolean =>
  isCurrent && (result?.outcome === "passed" || result?.outcome === "flaky");

/** Judges a run by its exit code, and by the totals that vitest and our own runners print. */
export function outcomeOf(exitCode: number | null, output: string, before: Standing): Outcome {
  const totals = output.match(/^(?: +Tests +\d.*|\d+ passed, \d+ failed, \d+ skipped)$/gm)?.join("\n") ?? "";
  if (exitCode !== 0) return "failed";
  if (/\b[1-9]\d* skipped/.test(totals)) return "skipped";
  // A run that found no test proves nothing.
  if (!/\b[1-9]\d* passed/.test(totals)) return "failed";
  return before.isCurrent && before.result?.outcome === "failed" ? "flaky" : "passed";
}
