import { expect, test } from "vitest";
import { postponedReason } from "../../../../src/node/member/leading/postponed-reasons.ts";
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
  expect(postponedReason({ proposal, dueAt: 700_000 }, entries, 10_000)).toEqual({
    subject: "rgw",
    reason:
      "not done yet: n1 was named; the last attempt failed (port 80 is in use); the next attempt follows within 12 minutes; to retry on n1 now, repeat your `microceph enable` command",
  });
});

test("another postponed decision names no command", () => {
  expect(postponedReason({ proposal: { ...proposal, kind: "other" }, dueAt: 0 }, [failed], 5)).toEqual({
    subject: "retries",
    reason:
      "not done yet: n1 was named; this change keeps recurring; the next attempt follows within 1 minute",
  });
});
