import { expect, onTestFinished, test, vi } from "vitest";
import { KindRegistry } from "#control/services/registry.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { dryRunRequester } from "#features/cluster/services/planners.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { silent } from "#test/support/simulated-voter.ts";
import { newestFormat } from "#version/formats.ts";

test("a dry run that hangs on the leader itself ends with an unknown result", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const deploy = vi.fn(() => Promise.withResolvers<void>().promise);
  const member = partialMember({
    self: "n1",
    document: { view: () => ({ services: {}, nodes: {} }) },
    journal: { members: () => new Map(), entries: () => [] },
    deps: {
      log: silent,
      store: { requiredFormat: () => newestFormat },
      cephNode: { kinds: new KindRegistry([s3Kind]), daemons: { of: () => ({ deploy }) } },
    },
  });
  const ended = vi.fn();
  const body = { type: "rgw", handle: "n1", port: 80 };
  void dryRunRequester(member)(member.self, body, new AbortController().signal).then(ended);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(deploy).toHaveBeenCalledOnce();
  expect(ended).toHaveBeenCalledWith(undefined);
});
