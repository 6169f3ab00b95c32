import { expect, it } from "vitest";
import { publishedFault } from "#health/osd-faults.ts";
import { noticeOfReason, noticeReason } from "#health/stored-sentences.ts";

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

it.each(notices)("writes and reads the notice %s as it is stored", (notice, reason) => {
  expect(noticeReason(notice, 3, "/data")).toBe(reason);
  expect(noticeOfReason(reason)).toBe(notice);
});

it("draws no conclusion from the sentence in a member's facts", () => {
  const reason = "/dev/sdb is missing";
  expect(publishedFault({ reason })).toEqual({ fault: "other", reason });
  expect(publishedFault({ reason, fault: "data-missing" })).toEqual({ fault: "data-missing", reason });
});
