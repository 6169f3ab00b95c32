import { describe, expect, it } from "vitest";
import { givesWay } from "../../../../../src/features/cluster/restarts/restart-turn.ts";

const waits = "other daemons are being restarted first";
const own = { id: "b", createdAt: "2026-05-04T10:00:01.000Z" };

describe("the turn of a job that restarts daemons", () => {
  it.each([
    [
      false,
      "one that restarts them already",
      { id: "c", createdAt: "2026-05-04T10:00:02.000Z", step: "osd.1" },
    ],
    [false, "one that waits longer", { id: "c", createdAt: "2026-05-04T10:00:00.000Z", step: waits }],
    [true, "one that waits less long", { id: "a", createdAt: "2026-05-04T10:00:02.000Z", step: waits }],
    [false, "one of the same moment with a lower id", { id: "a", createdAt: own.createdAt, step: waits }],
  ])("comes first, %s, before %s", (expected, _who, other) => {
    expect(givesWay(other, own)).toBe(expected);
  });
});
