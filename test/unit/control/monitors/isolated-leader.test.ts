import { describe, expect, it } from "vitest";
import type { MonitorReport } from "#ceph/plan/quorum-survivor.ts";
import { kinds } from "#control/decisions.ts";
import { isolatedLeaderPlanner } from "#control/monitors/isolated-leader.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";

const inQuorum = { epoch: 3, monitors: ["a", "b", "c"], inQuorum: true };
const outside = { ...inQuorum, inQuorum: false };
const lastAddition: Partial<Entry> = { kind: kinds.monitor, state: "done", result: { epoch: 3 } };

/** The leader is `a`. A member without a report does not answer. */
function leaderWith(reports: Record<string, MonitorReport | null>) {
  const state = { now: 0, epoch: 1, isSilent: true, requests: 0, hasResigned: false };
  const planner = isolatedLeaderPlanner({
    self: "a" as PeerId,
    successors: () => ["b", "c"] as PeerId[],
    entries: () => [lastAddition as Entry],
    isCephSilent: () => state.isSilent,
    report: async (peer) => {
      state.requests += 1;
      const report = reports[peer];
      if (report === undefined) throw new Error("no answer");
      return report;
    },
    handOver: () => {
      state.hasResigned = true;
    },
    later: () => {},
    now: () => state.now,
    log: { warn: () => {} },
  });
  async function resignsWithin(seconds: number) {
    for (const end = state.now + seconds * 1000; state.now < end; state.now += 1000)
      await planner(new AbortController().signal, state.epoch);
    return state.hasResigned;
  }
  return { state, resignsWithin };
}

describe("a leader that cannot reach Ceph", () => {
  it.each([
    ["its monitor is outside the quorum", { a: outside, b: inQuorum, c: inQuorum }],
    ["it has no monitor, and only one other voter answers", { a: null, c: inQuorum }],
  ])("resigns after 20 seconds if %s", async (_, reports) => {
    const { resignsWithin } = leaderWith(reports);
    expect(await resignsWithin(19)).toBe(false);
    expect(await resignsWithin(2)).toBe(true);
  });

  it.each([
    ["the monitors have no quorum", { a: outside, b: outside, c: null }],
    ["its own monitor is in the quorum", { a: inQuorum, b: inQuorum, c: inQuorum }],
    ["no other voter answers", { a: outside }],
    ["the quorum has an outdated map", { a: outside, b: { ...inQuorum, epoch: 1 } }],
  ])("keeps the lease if %s", async (_, reports) => {
    expect(await leaderWith(reports).resignsWithin(120)).toBe(false);
  });

  it("waits again after an answer from Ceph, and in a new term", async () => {
    const { state, resignsWithin } = leaderWith({ a: outside, b: inQuorum });
    await resignsWithin(15);
    state.isSilent = false;
    await resignsWithin(1);
    state.isSilent = true;
    expect(await resignsWithin(15)).toBe(false);
    state.epoch = 2;
    expect(await resignsWithin(15)).toBe(false);
    expect(await resignsWithin(10)).toBe(true);
  });
});

it("a leader that reaches Ceph asks no monitor for a report", async () => {
  const { state, resignsWithin } = leaderWith({ a: outside, b: inQuorum });
  state.isSilent = false;
  await resignsWithin(120);
  expect(state).toMatchObject({ requests: 0, hasResigned: false });
});
