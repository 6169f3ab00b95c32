import { expect, it } from "vitest";
import { repeatedRestoreWarning } from "#features/storage/snapshots/restoring/repeated-restore.ts";

const target = "photos";
const snapshots = [
  { name: "later", origin: "manual", created_at: "2026-01-03T00:00:00Z" },
  { name: "before-restore-1", origin: "restore", created_at: "2026-01-02T00:00:00Z" },
  { name: "good", origin: "manual", created_at: "2026-01-01T00:00:00Z" },
] as const;
const result = { target, snapshot: "good", restored_to: "a/b", safety_snapshot: "before-restore-1" };
const jobs = [{ kind: "snapshot.restore", result }];

it.each([
  ["the same restore", "good", "/a/b/", jobs, true],
  ["a restore after one whose job is unknown", "good", "a/b", [], true],
  ["the restore of another file", "good", "a/c", jobs, false],
  ["the restore that undoes the first", "before-restore-1", "a/b", [], false],
  ["the restore of a newer snapshot", "later", "a/b", [], false],
  ["the restore of a missing snapshot", "none", "a/b", [], false],
])("judges whether %s is a repetition", (_, snapshot, path, known, warns) => {
  expect(repeatedRestoreWarning({ snapshot, path }, { target, snapshots }, known) !== null).toBe(warns);
});
