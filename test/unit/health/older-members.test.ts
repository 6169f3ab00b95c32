import { expect, it } from "vitest";
import { noticeReason, publishedFault } from "../../../src/health/older-members.ts";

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
  ["other", "ended with status 1"],
])("reads the fault %s from an older member", (fault, reason) => {
  expect(publishedFault({ path: "/dev/sdb", reason })).toEqual({ fault, reason });
});

it("draws no conclusion from the sentence of a member that publishes the fault", () => {
  expect(publishedFault({ path: "/dev/sdb", reason: "a key is missing", fault: "other" }).fault).toBe(
    "other",
  );
});
