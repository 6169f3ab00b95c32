import { expect, it } from "vitest";
import { refusalOf } from "#features/cluster/jobs/job-text.ts";

it.each([
  ["disk.add", null, undefined],
  ["disk.add", { report: [{ error: "" }, { error: "is mounted" }] }, "refused: is mounted"],
  ["cluster.maintenance", { done: false, steps: [{ error: "not safe" }] }, "refused: not safe"],
  ["cluster.maintenance", { done: true, steps: [{ error: "not safe" }] }, undefined],
])("%s with %j: %s", (kind, result, expected) => {
  expect(refusalOf({ kind, result })).toBe(expected);
});
