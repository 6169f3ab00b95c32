import { describe, expect, it } from "vitest";
import type { OsdNode } from "#ceph/command/commands.ts";
import { triesNeeded } from "#ceph/plan/choose-tries.ts";
import { osdId } from "#ids/ids.ts";

/** One OSD on each host. */
const osdsOf = (...weights: number[]): OsdNode[] =>
  weights.map((crushWeight, id) => ({
    ...{ id: osdId(id), name: `osd.${id}`, up: true, reweight: 1, crushWeight },
    ...{ deviceClass: null, host: `n${id}`, rack: null },
  }));
const threeCopies = [{ size: 3, over: "host" }];

describe("how often CRUSH looks for a place", () => {
  it.each([
    ["alike hosts", [1, 1, 1], 50],
    ["hosts that differ little", [4, 4, 3, 2], 50],
    ["one host that has a fourteenth", [10, 3, 1], 200],
    ["one host that has a two-hundredth", [100, 100, 1], 5000],
    ["more than any number of tries levels out", [100_000, 100_000, 1], 5000],
    ["a host that has given its data away", [10, 3, 1, 0], 200],
    ["fewer hosts than copies", [10, 1], 50],
  ])("%s", (_what, weights, tries) => {
    expect(triesNeeded(osdsOf(...weights), threeCopies)).toBe(tries);
  });

  it("counts places that are drawn and refused, because their OSDs are out", () => {
    const [dead, ...others] = osdsOf(30, 1, 1, 1);
    expect(triesNeeded(others, threeCopies)).toBe(50);
    expect(triesNeeded([{ ...(dead as OsdNode), reweight: 0 }, ...others], threeCopies)).toBe(1000);
  });

  it("looks at what each pool spreads its copies over", () => {
    const oneHost = osdsOf(10, 3, 1).map((osd) => ({ ...osd, host: "n1" }));
    expect(triesNeeded(oneHost, threeCopies)).toBe(50);
    expect(triesNeeded(oneHost, [{ size: 3, over: "osd" }])).toBe(200);
    expect(triesNeeded(osdsOf(10, 3, 1), [])).toBe(50);
  });
});
