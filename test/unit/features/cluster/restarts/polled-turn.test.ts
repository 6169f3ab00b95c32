import { describe, expect, it } from "vitest";
import { givesWay, polledRestarts } from "#features/cluster/restarts/polled-turn.ts";
import { partialMember } from "#test/support/partial-member.ts";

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
    [
      true,
      "one that waits in other words",
      { id: "c", createdAt: own.createdAt, step: "queued", stepCode: "awaits-turn" },
    ],
    [false, "one of the same moment with a lower id", { id: "a", createdAt: own.createdAt, step: waits }],
  ])("comes first, %s, before %s", (expected, _who, other) => {
    expect(givesWay(other, own)).toBe(expected);
  });
});

it.each([
  ["alive", ["n2 does not answer, and may be running a rolling restart"]],
  ["suspect", ["n2 does not answer, and may be running a rolling restart"]],
  ["failed", []],
])(
  "does not take a timeout for an empty list of jobs, unless the member is down: %s",
  async (state, reasons) => {
    const cluster = partialMember({
      self: "n1",
      presence: { stateOf: () => state },
      journal: { members: () => new Map(["n1", "n2"].map((name) => [name, { name, handle: name }])) },
      document: { view: () => ({ labels: {}, nodes: {} }) },
      forward: () => Promise.reject(new Error("timed out")),
      deps: { inject: async () => ({ body: { type: "sync", metadata: [] } }) },
    });
    expect(await polledRestarts(cluster, new AbortController().signal)).toEqual(reasons);
  },
);
