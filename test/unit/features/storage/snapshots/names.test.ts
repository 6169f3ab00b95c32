import { describe, expect, it } from "vitest";
import { filePath, newSnapshotName, restoredPath, snapshotName } from "#features/storage/snapshots/names.ts";
import { parseTarget, snapshotTarget, targetText } from "#features/storage/snapshots/target.ts";

describe("targets", () => {
  it.each([
    ["photos", "share:photos"],
    ["share:Grüße & Co", "share:Grüße & Co"],
    ["fs:main", "fs:main"],
    ["image:vms/disk 1", "image:vms/disk 1"],
    ["image:vms/team/disk", "image:vms/team/disk"],
  ])("reads %s", (text, canonical) => expect(targetText(parseTarget(text))).toBe(canonical));

  it.each([
    "",
    "fs:",
    "fs:-x",
    "vms/disk",
    "image:disk",
    "image:a/b/c/d",
    "image:a//c",
    "image:a/b@c",
    "image:-p/b",
    "bucket:x",
  ])("rejects %j", (text) => expect(snapshotTarget.safeParse(text).success).toBe(false));
});

describe("names and paths", () => {
  it.each(["scheduled-1", "backup-1", "before-restore-1", "_x", "-x", "a/b", ""])(
    "refuses to create %j",
    (name) => {
      expect(newSnapshotName.safeParse(name).success).toBe(false);
    },
  );

  it.each(["..", ".", "a/b", "a@b", "_inherited_1", "--force"])("knows no snapshot %j", (name) => {
    expect(snapshotName.safeParse(name).success).toBe(false);
  });

  it("normalises a path, and rejects one that leaves the files", () => {
    expect(filePath.parse("/a//./b..c/")).toBe("a/b..c");
    for (const path of ["..", "a/../..", ".snap/x", "a/.snap", "a\0", "ü".repeat(128)])
      expect(filePath.safeParse(path).success, path).toBe(false);
  });

  const label = "restored 2026-03-04 10.05.06";
  const now = "2026-03-04T10:05:06";
  it.each([
    ["a/b.txt", false, `a/b (${label}).txt`],
    ["b.tar.gz", false, `b (${label}).tar.gz`],
    ["a.d/.profile", false, `a.d/.profile (${label})`],
    ["v1.2", true, `v1.2 (${label})`],
    ["MicroCeph Recycle Bin/a/b.txt", false, `a/b (${label}).txt`],
    ["", true, label],
  ])("restores %j beside the original", (path, isDirectory, expected) => {
    expect(restoredPath(path, isDirectory, now)).toBe(expected);
  });

  it("shortens a name that would be too long, also for its resource fork", () => {
    expect(restoredPath(`${"ü".repeat(125)}.txt`, false, now)).toBe(`${"ü".repeat(109)} (${label}).txt`);
  });
});
