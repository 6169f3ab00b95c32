import { expect, it } from "vitest";
import { routes } from "#features/routes.ts";
import { backupRun, changes, reads, sweeps } from "#test/bench/everyday/cases.ts";
import { excused } from "#test/bench/everyday/excused.ts";

it("either times or excuses each route in the benchmark `everyday`", () => {
  const subjects = { fresh: "", job: "", backup: "", copy: "" };
  const timed = new Set(
    [...reads(subjects), ...changes(subjects), ...sweeps, backupRun].map(({ route }) => route),
  );
  const listed = [...timed, ...Object.values(excused).flatMap((names) => names.trim().split(/\s+/))];
  expect(listed.sort()).toEqual(Object.keys(routes).sort());
});
