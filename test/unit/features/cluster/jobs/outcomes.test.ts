import { expect, it } from "vitest";
import { failedJobConditions } from "#features/cluster/jobs/failed-jobs.ts";
import { outcomesFact, outcomesOf } from "#features/cluster/jobs/outcomes.ts";
import type { JobRecord } from "#node/jobs.ts";
import { described } from "#test/support/conditions.ts";

const minute = (count: number): string => new Date(count * 60_000).toISOString();
const failed: JobRecord = {
  id: "1f0c5a77-0000",
  kind: "disk.remove",
  request: { osd: 3 },
  topic: {},
  state: "failure",
  progress: 0,
  step: "failed",
  memory: null,
  result: null,
  error: { code: "PROGRAM_FAILED", message: "wedding.jpg is unreadable", hint: "Check the cable." },
  createdAt: minute(0),
  updatedAt: minute(1),
};
const again = { ...failed, id: "second", createdAt: minute(2), updatedAt: minute(3) };
const success: JobRecord = { ...again, state: "success", error: null };
const { topic: _, ...supervised } = failed;

it.each<[string, JobRecord[], string[], number?]>([
  ["nobody has received it", [failed], [failed.id]],
  [
    "the job has succeeded with a refusal",
    [{ ...success, refusal: { code: "DISK_IN_USE", message: "busy" } }],
    ["second"],
  ],
  ["its caller may still receive it", [failed], [], 1.1],
  ["its caller has received it", [{ ...failed, notice: "received" }], []],
  ["it ran for an hour", [{ ...failed, notice: "received", updatedAt: minute(60) }], [failed.id]],
  ["it was dismissed", [{ ...failed, notice: "dismissed", updatedAt: minute(60) }], []],
  ["it was cancelled", [{ ...failed, error: { code: "CANCELLED", message: "cancelled" } }], []],
  ["its feature reports it", [supervised], []],
  ["a year has passed", [failed], [failed.id], 365 * 24 * 60],
  ["it is running again", [failed, { ...success, state: "running" }], []],
  ["it has succeeded since", [failed, success], []],
  ["other work has succeeded", [failed, { ...success, request: { osd: 4 } }], [failed.id]],
  ["it has failed again before its caller", [failed, { ...again, notice: "received" }], ["second"]],
])("decides whether a failure is an incident if %s", (_case, jobs, ids, now = 61) => {
  expect(outcomesOf(jobs, now * 60_000).flatMap(({ id, failure }) => (failure ? id : []))).toEqual(ids);
});

it("gives the reason, the remedy, and the command that ends the incident", () => {
  const member = { id: "12D3KooW", name: "n2" };
  const conditions = outcomesOf([failed], 120_000).flatMap((one) => failedJobConditions({ ...one, member }));
  expect(conditions.map(described)).toMatchObject([
    {
      problem: "The job disk.remove has failed on n2: wedding.jpg is unreadable",
      remedy: expect.stringMatching(/Check the cable\..*run: microceph jobs cancel 1f0c5a77 --target n2$/),
    },
  ]);
});

it("publishes neither the name of a user's file nor more than the schema allows", () => {
  const error = { code: "PROGRAM_FAILED", message: "x".repeat(5000) };
  const many = Array.from({ length: 50 }, (_one, osd) => ({ ...failed, error, request: { osd } }));
  const outcomes = outcomesOf([...many, { ...again, kind: "backup.restore" }], 600_000);
  expect(outcomesFact.schema.parse(outcomes)?.at(-1)?.kind).toBe("backup.restore");
  expect(JSON.stringify(outcomes)).not.toContain("wedding");
});
