import { expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isBehind, isStoppedBy } from "#features/cluster/shutdown/member-shutdown.ts";
import type { PeerId } from "#ids/ids.ts";
import { partialMember } from "#test/support/partial-member.ts";

it.each([
  ["suspect", true],
  ["failed", false],
  ["left", false],
])("a shutdown waits for a silent member whose presence is %s: %s", async (state, waits) => {
  const cluster = partialMember({
    self: "n1",
    presence: { stateOf: () => state },
    forward: async () => {
      throw new MicrocephError("DEADLINE_EXCEEDED", "n2 did not answer");
    },
  });
  expect(await isBehind(cluster, "n2" as PeerId, "osds", AbortSignal.timeout(10_000))).toBe(waits);
});

it("stops a daemon that was deployed after its own stage, and none before its stage", () => {
  const units = ["mgr.n1", "mds.n1", "osd.0", "mon.n1"];
  expect(units.filter((unit) => isStoppedBy("gateways", unit))).toEqual(["mgr.n1"]);
  expect(units.filter((unit) => isStoppedBy("osds", unit))).toEqual(["mgr.n1", "mds.n1", "osd.0"]);
});
