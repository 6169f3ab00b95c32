import { describe, expect, it } from "vitest";
import { isDataUnavailable, type OsdHistory, type OsdSample, recordSample } from "#ceph/plan/osd-failures.ts";

const minute = 60_000;
const start: OsdSample = {
  at: 0,
  supervisorPid: 7,
  restarts: 0,
  lastExit: null,
  upFrom: 10,
  stalledAt: null,
};

/** The number of failures after four outages that are `gapMs` apart. */
function failuresAfter(outage: (n: number, at: number) => Partial<OsdSample>, gapMs = 3 * minute): number {
  let history: OsdHistory = recordSample(undefined, start);
  for (let n = 1; n <= 4; n += 1) {
    const at = n * gapMs;
    history = recordSample(history, { ...start, at, upFrom: 10 + n, ...outage(n, at) });
  }
  return history.failures.length;
}

describe("the failures of an OSD", () => {
  it.each<[string, number, Parameters<typeof failuresAfter>[0]]>([
    ["an abort", 4, (n) => ({ restarts: n, lastExit: 134 })],
    ["a stall without an exit", 4, (_, at) => ({ stalledAt: at - 1000 })],
    ["a lost network", 0, () => ({})],
    ["a lost network, long after one stall", 1, () => ({ stalledAt: 1000 })],
    ["an exit because the address is missing", 0, (n) => ({ restarts: n, lastExit: 1 })],
    ["an exit after too many markdowns", 0, (n) => ({ restarts: n, lastExit: 0 })],
    ["SIGKILL", 0, (n) => ({ restarts: n, lastExit: 137 })],
    ["an abort before the OSD is up", 0, (n) => ({ restarts: n, lastExit: 134, upFrom: 10 })],
    ["a restart by an operator", 0, (n, at) => ({ supervisorPid: 7 + n, stalledAt: at - 1000 })],
  ])("after four times %s are %i", (_, count, outage) => {
    expect(failuresAfter(outage)).toBe(count);
  });

  it("are forgotten after an hour", () => {
    expect(failuresAfter((n) => ({ restarts: n, lastExit: 134 }), 25 * minute)).toBe(3);
  });

  it("include a crash that was followed by failed starts", () => {
    const samples = [
      { restarts: 1, lastExit: 134 },
      { restarts: 3, lastExit: 1 },
      { restarts: 3, lastExit: 1, upFrom: 11 },
    ];
    const history = samples.reduce(
      (before, one) => recordSample(before, { ...start, ...one }),
      recordSample(undefined, start),
    );
    expect(history.failures).toHaveLength(1);
  });
});

it.each([
  ["active+undersized+degraded", 0, false],
  ["remapped+peering", 0, false],
  ["undersized+degraded+peered", 0, true],
  ["down", 0, true],
  ["stale+active+clean", 0, true],
  ["active+recovery_unfound", 1, true],
])(
  "with a placement group that is %s and %i unfound objects, data is unavailable: %s",
  (state, unfound, expected) => {
    expect(isDataUnavailable({ states: { "active+clean": 8, [state]: 1 }, unfound })).toBe(expected);
  },
);
