import { expect, it } from "vitest";
import { nextFile, queueOf, type ScheduleFacts } from "#scripts/verify/schedule.ts";
import { current, file, standing } from "./samples.ts";

const standings = [
  standing("passed", current),
  standing("flaky", { ...current, outcome: "flaky" }),
  standing("recent", { endedAt: "2026-03-05T00:00:00.000Z" }),
  standing("old", { endedAt: "2026-01-01T00:00:00.000Z" }),
  standing("skipped", { ...current, outcome: "skipped" }),
  standing("new", null),
  standing("failed", { outcome: "failed", endedAt: "2026-03-09T00:00:00.000Z" }),
];

it("queues failed files first, and then those that have not run for longest", () => {
  expect(queueOf(standings, []).map(({ file }) => file.name)).toEqual([
    "failed",
    "new",
    "old",
    "skipped",
    "recent",
  ]);
});

it("rotates through the files that have passed, but never retries a failure on the same code", () => {
  const queued = queueOf(standings, [], true).map(({ file }) => file.name);
  expect(queued).toEqual(["failed", "new", "old", "passed", "skipped", "recent"]);
});

it("queues a file that has passed only if it is named", () => {
  const queued = (name: string) => queueOf(standings, [name]).map(({ file }) => file.name);
  expect(queued("passed")).toContain("passed");
  expect(queued("test/long")).not.toContain("passed");
});

const machine = { processors: 2, load: 1, freeBytes: 2 ** 33 };
const facts: ScheduleFacts = {
  queue: [standing("a")],
  running: [standing("running")],
  secondsLeft: 1000,
  isStarting: false,
  labs: 2,
  machine,
};
const exclusive = { ...standing("x"), file: file("x", { exclusive: true }) };

it.each<[string, Partial<ScheduleFacts>, string | undefined]>([
  ["a second file fits", {}, "a"],
  ["neither file has run before", { queue: [standing("a", null)], running: [standing("b", null)] }, "a"],
  ["only one lab is allowed", { labs: 1 }, undefined],
  ["the other file has just started", { isStarting: true }, undefined],
  ["both need 2.5 of 2 processors", { running: [standing("b", { cpuSeconds: 200 })] }, undefined],
  ["the machine is busy", { machine: { ...machine, load: 7 } }, undefined],
  ["memory is short", { machine: { ...machine, freeBytes: 2 ** 30 } }, undefined],
  ["the machine is busy but no file runs", { running: [], machine: { ...machine, load: 50 } }, "a"],
  ["an exclusive file runs", { running: [exclusive] }, undefined],
  ["an exclusive file is next", { queue: [exclusive, standing("a")] }, undefined],
  ["a failed file is next", { queue: [standing("a", { outcome: "failed" })] }, "a"],
  ["only a later file ends in time", { queue: [standing("a", { seconds: 1001 }), standing("b")] }, "b"],
  ["no file ends in time", { running: [], secondsLeft: 99 }, undefined],
])("chooses the next file when %s", (_, changes, expected) => {
  expect(nextFile({ ...facts, ...changes })?.file.name).toBe(expected);
});
