import { expect, it } from "vitest";
import type { PeerId } from "#ids/ids.ts";
import { awaitedHosts } from "#node/services/awaited-hosts.ts";
import { partialMember } from "#test/support/partial-member.ts";

it("waits for a host through 30 seconds of silence, unless it was offline from the start", () => {
  const seen = { seconds: 0, state: "alive" };
  const isAwaited = awaitedHosts(
    partialMember({
      self: "n1",
      presence: { stateOf: () => seen.state },
      deps: { steadyNow: () => seen.seconds * 1000 },
    }),
  );
  for (const [seconds, state, expected] of [
    [0, "failed", false],
    [1, "suspect", true],
    [20, "alive", true],
    [49, "failed", true],
    [50, "suspect", false],
  ] as const) {
    Object.assign(seen, { seconds, state });
    expect(isAwaited("n2" as PeerId), `${state} at ${seconds} s`).toBe(expected);
  }
});
