// The short form of results. Each line holds the files that share an outcome, a commit and an hour:
//   verified passed 9f8c854 2026-03-01T14 NAME=FINGERPRINT,SECONDS,CPU_SECONDS[,SEED] …
// Each failure of a test has a line of its own:
//   failed-test 9f8c854 2026-03-01T14:20:00.000Z TEST
import { LabError } from "../lab/lab-error.ts";
import { type Failure, failureSchema } from "./failures.ts";
import { type Result, resultSchema } from "./results.ts";

export function exportResults(results: readonly Result[]): string {
  const heading = ({ outcome, commit, endedAt }: Result): string =>
    `verified ${outcome} ${commit} ${endedAt.slice(0, 13)}`;
  const entry = ({ name, fingerprint, seconds, cpuSeconds, seed }: Result): string =>
    `${name}=${fingerprint},${seconds},${cpuSeconds ?? "-"}${seed === undefined ? "" : `,${seed}`}`;
  return [...Map.groupBy(results, heading)]
    .map(([start, group]) => `${start} ${group.map(entry).join(" ")}\n`)
    .join("");
}

/** Reads the results from a text that contains an export, such as a note. Throws USAGE. */
export function importResults(text: string): Result[] {
  const lines = text.matchAll(/\bverified (\w+) (\S+) (\d{4}-\d\d-\d\dT\d\d) ([^`\r\n]*)/g);
  const results = [...lines].flatMap(([, outcome, commit, hour, entries = ""]) =>
    entries
      .trim()
      .split(/\s+/)
      .map((entry) => {
        const [, name, fingerprint, seconds, cpu, seed] =
          /^(.+)=(\w+),(\d+),(\d+|-)(?:,(\d+))?$/.exec(entry) ?? [];
        const times = { seconds: Number(seconds), cpuSeconds: cpu === "-" ? null : Number(cpu) };
        const endedAt = `${hour}:00:00.000Z`;
        const { data } = resultSchema.safeParse({
          name,
          outcome,
          fingerprint,
          commit,
          endedAt,
          ...times,
          ...(seed !== undefined && { seed: Number(seed) }),
        });
        if (data === undefined) throw new LabError("USAGE", `the export is damaged at "${entry}"`);
        return data;
      }),
  );
  if (results.length > 0 || importFailures(text).length > 0) return results;
  throw new LabError(
    "USAGE",
    "the file contains no results. To export them, run: npm run -s verify -- --export",
  );
}

export function exportFailures(failures: readonly Failure[]): string {
  return failures.map(({ commit, at, test }) => `failed-test ${commit} ${at} ${test}\n`).join("");
}

/** Reads the failures from a text that contains an export. Throws USAGE. */
export function importFailures(text: string): Failure[] {
  return [...text.matchAll(/\bfailed-test (\S+) (\d\S+) (.*)/g)].map(([line, commit, at, test]) => {
    const { data } = failureSchema.safeParse({ commit, at, test });
    if (data === undefined) throw new LabError("USAGE", `the export is damaged at "${line}"`);
    return data;
  });
}
