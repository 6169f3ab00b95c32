import { expect, it } from "vitest";
import type { OutcomeKind } from "#api/contract/outcome.ts";
import { outcomeOf, outcomeOfJob } from "#features/outcomes.ts";

const refusedStep = [{ error: "not safe" }];
const exists = [{ reason: "the image exists" }];

// These results have only the fields that version 0.4.0 stores.
it.each<[string, unknown, OutcomeKind, string]>([
  ["disk.add", { report: [{ error: "" }] }, "changed", ""],
  ["disk.add", { report: [{ error: "is mounted" }] }, "failed", "is mounted"],
  [
    "disk.add",
    { report: [{ error: "" }, { error: "is mounted" }] },
    "partial",
    "1 of 2 disks failed: is mounted.",
  ],
  ["disk.adopt", { report: [] }, "unchanged", "no unused disk"],
  ["cluster.maintenance", { done: false, steps: refusedStep }, "failed", "not safe"],
  ["cluster.maintenance", { done: true, steps: refusedStep }, "changed", ""],
  [
    "backup.restore",
    { restored: [], skipped: exists, is_incomplete: true },
    "failed",
    "nothing was restored: the image exists",
  ],
  [
    "backup.restore",
    { restored: [], skipped: exists },
    "unchanged",
    "Nothing was restored: the image exists",
  ],
  [
    "backup.restore",
    { restored: [{ to: "share:Été" }], skipped: exists, is_incomplete: true },
    "partial",
    "but not everything",
  ],
  ["backup.restore", { restored: [], skipped: exists, access: [{}] }, "partial", "No data was restored"],
])("finds the outcome of a job %s that has succeeded with %j", (kind, result, expected, text) => {
  expect(outcomeOfJob({ kind, state: "success", result, error: null })).toMatchObject({
    kind: expected,
    text: expect.stringContaining(text),
  });
});

it("does not call a node that is off back in service", () => {
  const request = { node: "n2", status: "non-maintenance" } as const;
  const report = { node: "n2", done: true, steps: [], warnings: [] };
  expect(outcomeOf("maintenance", report, request).text).toBe("n2 is back in service.");
  expect(outcomeOf("maintenance", { ...report, offline: true }, request).text).toContain("n2 is still off");
});
