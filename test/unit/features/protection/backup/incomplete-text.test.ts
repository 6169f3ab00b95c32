import { expect, it } from "vitest";
import { incompleteText } from "#features/protection/backup/jobs.ts";

const copies = [{ source: "share:a" }, { source: "share:b" }];

it.each([
  [["a", "b"], "cluster", "saved all shares, but could not back up the cluster's configuration (why)"],
  [["a", "b"], "share:b", "saved 1 of 2 shares, but could not back up share:b (why)"],
  [["a", "b", "excluded"], "fs:*", "saved 2 of 3 shares, but could not back up fs:* (why)"],
  [[], "fs:*", "could not back up fs:* (why)"],
])("says which of the shares %j were saved although %s failed", (names, source, text) => {
  const shares = names.map((name) => ({ name }));
  expect(incompleteText(shares, copies, [{ source, error: "why" }])).toBe(text);
});
