import { expect, test } from "vitest";
import { postponedReason } from "#node/member/leading/postponed-reasons.ts";
import { daemonEntry } from "../../control/services/daemon-entry.ts";

const failed = daemonEntry(
  1,
  { type: "rgw", handle: "n1" },
  { state: "abandoned", reason: "port 80 is in use" },
);
const proposal = {
  kind: failed.kind,
  body: failed.body,
  agent: null,
  reason: "n1 was named",
  lane: "rgw.n1",
};

test("a postponed deployment names its error, its next attempt and the command that retries it", () => {
  const entries = [failed, daemonEntry(2, { type: "rgw", handle: "n2" })];
  expect(
    postponedReason({ proposal, dueAt: 700_000 }, entries, 10_000, { name: "n2", snap: undefined }),
  ).toEqual({
    subject: "rgw",
    reason:
      "not done yet: n1 was named; the last attempt failed (port 80 is in use); the next attempt follows within 12 minutes; to retry on n1 now, repeat your `microceph enable` command",
  });
});

test.each([
  ["crush", 0, undefined, "retries", "1 minute", "systemctl restart microcephd"],
  ["seats/monitors", 86_400_000, "microceph", "seats", "24 hours", "snap restart microceph.daemon"],
])(
  "a postponed decision in the lane %s names the leader's restart",
  (lane, dueAt, snap, subject, wait, command) => {
    const postponed = { proposal: { ...proposal, kind: "other", lane }, dueAt };
    expect(postponedReason(postponed, [failed], 5, { name: "n2", snap })).toEqual({
      subject,
      reason: `not done yet: n1 was named; this change keeps recurring; the next attempt follows within ${wait}; to retry now, run \`${command}\` on n2`,
    });
  },
);
