import { expect, it } from "vitest";
import {
  type EarlierRestore,
  refuseRepetition,
} from "#features/storage/snapshots/restoring/repeated-restore.ts";

const later = { name: "later", createdAt: "2026-01-03T00:00:00Z" };
const safety = { name: "before-restore-1", createdAt: "2026-01-02T00:00:00Z" };
const good = { name: "good", createdAt: "2026-01-01T00:00:00Z" };
const all = [good, safety, later];
const plannedAt = Date.parse(safety.createdAt);
const done = { snapshot: "good", path: "a/b", safety: safety.name, plannedAt, state: "complete" } as const;
const stopped = { ...done, state: "interrupted" } as const;
const retaken = [good, { ...safety, name: `${safety.name}-resumed-1` }];

it.each<[string, string, string, EarlierRestore[], typeof all, boolean]>([
  ["the first restore", "good", "a/b", [], [good], false],
  ["the same restore", "good", "a/b", [done], all, true],
  ["the same restore without its safety snapshot", "good", "a/b", [done], [good], true],
  ["a restore after one on another member", "good", "a/b", [], all, true],
  ["an interrupted restore", "good", "a/b", [stopped], all, false],
  ["an interrupted repetition", "good", "a/b", [done, stopped], all, false],
  [
    "a repetition beside another file's interrupted restore",
    "good",
    "a/b",
    [done, { ...stopped, path: "c" }],
    all,
    true,
  ],
  ["a restore that has failed", "good", "a/b", [{ ...done, state: "failed" }], retaken, false],
  ["the restore of another file", "good", "a/c", [done], all, false],
  ["the restore that undoes the first", safety.name, "a/b", [], all, false],
  ["the restore of a newer snapshot", "later", "a/b", [], all, false],
  [
    "the restore of a newer snapshot of the same name",
    "good",
    "a/b",
    [done],
    [{ ...later, name: "good" }],
    false,
  ],
])("judges whether %s needs consent", async (_, snapshot, path, earlier, stored, isRefused) => {
  const snapshots = { names: stored.map(({ name }) => name), list: async () => stored };
  const code = await refuseRepetition({ snapshot, path, title: "photos" }, earlier, snapshots).catch(
    (error: { code: string }) => error.code,
  );
  expect(code).toBe(isRefused ? "CONSENT_NEEDED" : undefined);
});
