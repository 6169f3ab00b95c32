import { expect, it } from "vitest";
import { taskError } from "../../../../../src/features/storage/snapshots/file-task.ts";

it.each([
  ["the snapshot old does not contain nope.txt", /microceph snapshot files \S*share:photos\S* old`/],
  ["there is no snapshot old", /microceph snapshot list \S*share:photos/],
])("shows how to find the right name after: %s", (message, hint) => {
  const task = { action: "browse", snapshot: "old", path: "nope.txt" } as const;
  expect(taskError({ code: "NOT_FOUND", message }, { kind: "share", name: "photos" }, task).remedy).toMatch(
    hint,
  );
});
