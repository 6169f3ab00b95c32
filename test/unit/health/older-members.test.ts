import { expect, it } from "vitest";
import {
  diskFailureCause,
  isUnknownRoute,
  isWrongPassphrase,
  noticeReason,
  publishedFault,
  wasSkippedAsExisting,
} from "#health/older-members.ts";

const failing = "it crashed or stalled 4 times within an hour";
const unmapped = "it is not in Ceph's OSD map, probably because of `ceph osd purge`";

// These are the sentences of the release 9f8c854.
const notices = [
  [
    "failing-stopped",
    `${failing}, so it was stopped; replace its disk (microceph disk replace 3 PATH) or try again (microceph disk start 3)`,
  ],
  [
    "failing-needed",
    `${failing}, and is restarted anyway because some data is unavailable without it; add another disk, then run: microceph disk remove 3`,
  ],
  ["unmapped", `${unmapped}; to erase its disk, run: microceph disk remove 3`],
  [
    "renumbered",
    `${unmapped}; its OSD number has been given to another OSD; to release the old disk, delete /data`,
  ],
] as const;

it.each(notices)("writes the notice %s as older members do", (notice, reason) => {
  expect(noticeReason(notice, 3, "/data")).toBe(reason);
});

it.each<readonly [string, string]>([
  ...notices,
  ["stopped", "stopped by an operator"],
  ["data-missing", "ended with status 1; /dev/sdb is missing"],
  ["part-missing", "/dev/nvme0n1p1 is missing"],
  ["killed", "killed by signal 9; No valid bdev label found"],
  ["other", "killed by signal 6"],
  ["other", "ended with status 1"],
])("reads the fault %s from an older member", (fault, reason) => {
  expect(publishedFault({ path: "/dev/sdb", reason })).toEqual({ fault, reason });
});

it("draws no conclusion from the sentence of a member that publishes the fault", () => {
  expect(publishedFault({ path: "/dev/sdb", reason: "a key is missing", fault: "other" }).fault).toBe(
    "other",
  );
});

it("reads the code of a failed disk from its field, or else from an older member's sentence", () => {
  const cause = { code: "DISK_IN_USE", message: "/dev/sdb is mounted" };
  expect(diskFailureCause({ error: "reworded", cause })).toEqual(cause);
  expect(diskFailureCause({ error: "/dev/sdb is mounted [DISK_IN_USE]" })).toEqual(cause);
  expect(diskFailureCause({ error: "/dev/sdb is mounted" })).toBeUndefined();
});

it.each([
  [{ reason: "reworded", exists: true }, true],
  [{ reason: "the share photos already has files" }, true],
  [{ reason: "the user already exists" }, true],
  [{ reason: "to restore its last copy, add share:already-sorted to the command" }, false],
])("decides whether a restore skipped %j as existing: %s", (skipped, exists) => {
  expect(wasSkippedAsExisting(skipped)).toBe(exists);
});

it.each([
  ["route", isUnknownRoute, "no such path: PUT /1.0/memory"],
  ["passphrase", isWrongPassphrase, "the passphrase is wrong, or the backup was modified"],
])("recognises the cause %s by its field, or by an older daemon's sentence", (cause, matches, message) => {
  expect(matches({ message: "reworded", data: { cause } })).toBe(true);
  expect(matches({ message, data: {} })).toBe(true);
  expect(matches({ message: "something else", data: {} })).toBe(false);
});
