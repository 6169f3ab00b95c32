import { expect, it } from "vitest";
import { taskError } from "#features/storage/snapshots/file-task.ts";

it.each([
  [null, /microceph snapshot files \S*share:photos\S* old`/],
  ["no-snapshot", /microceph snapshot list \S*share:photos/],
] as const)("shows how to find the right name if the cause is %s", (cause, hint) => {
  const task = { action: "browse", snapshot: "old", path: "nope.txt" } as const;
  expect(
    taskError({ code: "NOT_FOUND", message: "it is missing", cause }, { kind: "share", name: "photos" }, task)
      .remedy,
  ).toMatch(hint);
});
