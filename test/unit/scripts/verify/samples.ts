import { type Result, type Standing, standingOf } from "#scripts/verify/results.ts";
import type { TestFile } from "#scripts/verify/suite.ts";

export function file(name: string, changes: Partial<TestFile> = {}): TestFile {
  const path = `test/long/${name}.test.ts`;
  return {
    name,
    path,
    command: [],
    inputs: new Set(),
    fingerprint: "aaaaaaaa",
    exclusive: false,
    seedVariables: [],
    ...changes,
  };
}

export function result(name: string, changes: Partial<Result> = {}): Result {
  const times = { endedAt: "2026-03-01T14:20:00.000Z", seconds: 100, cpuSeconds: 50 };
  return { name, outcome: "passed", fingerprint: "aaaaaaaa", commit: "1234567", ...times, ...changes };
}

/** A file whose last result is from other code, unless `changes` has the file's fingerprint. */
export function standing(name: string, changes: Partial<Result> | null = {}): Standing {
  return standingOf(
    file(name),
    changes === null ? [] : [result(name, { fingerprint: "bbbbbbbb", ...changes })],
  );
}

export const current = { fingerprint: "aaaaaaaa" };
