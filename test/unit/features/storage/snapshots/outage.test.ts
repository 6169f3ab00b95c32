import { describe, expect, it } from "vitest";
import { slowdownConditions } from "#features/storage/snapshots/conditions.ts";
import {
  expiredSnapshots,
  parseKeep,
  scheduledName,
} from "#features/storage/snapshots/scheduling/retention.ts";
import { Scheduler } from "#features/storage/snapshots/scheduling/scheduler.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { described } from "#test/support/conditions.ts";
import { outageKey } from "#test/support/entry-keys.ts";
import { cluster, signal } from "#test/support/snapshot-cluster.ts";

const hourMs = 3_600_000;

async function outage(fill: number, policy = "24h,7d,4w") {
  const made = cluster();
  await made.keep(policy);
  Object.assign(made.state, { groupState: "active+undersized+degraded", fill });
  await made.advance(0);
  /** Returns how many snapshots were taken. */
  const pass = async (hours: number): Promise<number> => {
    let taken = 0;
    for (let hour = 0; hour < hours; hour++) {
      await made.advance(60);
      if (made.state.snapshots.includes(scheduledName(made.state.now))) taken += 1;
    }
    return taken;
  };
  return { ...made, pass, conditions: () => slowdownConditions(made.state.services) };
}

describe("a schedule while copies are missing", () => {
  it("runs as usual for a day, then daily, and as usual again afterwards", async () => {
    const { state, pass, conditions } = await outage(0.3);
    expect([await pass(23), conditions()]).toEqual([23, []]);
    expect([await pass(72), state.schedules[0]?.active]).toEqual([3, false]);
    expect(conditions().map(described)[0]).toMatchObject({
      problem: expect.stringMatching(/^snapshots of the share photos are taken only once a day, because/),
      remedy: expect.stringMatching(/^repair or replace .* returns by itself$/),
    });
    state.groupState = "active+clean";
    expect([await pass(3), state.schedules[0]?.active, conditions()]).toEqual([3, true, []]);
    expect(state.services[outageKey]).toBeUndefined();
  });

  it.each([
    [0.7, "24h", 14],
    [0.85, "24h", 2],
    [0.7, "7d", 14],
    [0.85, "7d", 2],
  ])("slows down after an hour if a disk is %f full (policy %s)", async (fill, policy, taken) => {
    expect(await (await outage(fill, policy)).pass(14 * 24)).toBe(taken);
  });

  it("records nothing during a reboot", async () => {
    const { state, advance } = await outage(0.9);
    await advance(59);
    expect(state.services[outageKey]).toBeUndefined();
  });

  it("is not slowed by another pool", async () => {
    const { state, pass, conditions } = await outage(0.9);
    state.affectedPool = 3;
    expect([await pass(30), conditions()]).toEqual([30, []]);
  });

  it("stays slow under a new leader, and while Ceph does not know the state of the data", async () => {
    const { state, member, pass, conditions } = await outage(0.3);
    await pass(25);
    const successor = new Scheduler(
      member,
      async () => undefined,
      async () => new Set(),
    );
    for (const groupState of ["active+undersized", "unknown", "peering"]) {
      state.groupState = groupState;
      await successor.watchOutages(commandsOf(member), signal);
      expect(conditions(), groupState).toHaveLength(1);
    }
  });

  it.each([0.3, 0.9])("deletes no snapshot earlier than the policy would (usage %f)", async (fill) => {
    const { state, pass } = await outage(fill);
    const keep = parseKeep("24h,7d,4w");
    let usual: string[] = [];
    const takeUsual = (ms: number): void => {
      const expired = expiredSnapshots([...usual, scheduledName(ms)], keep);
      usual = [...usual, scheduledName(ms)].filter((name) => !expired.includes(name));
    };
    for (let hours = 40 * 24; hours >= 0; hours -= hours > 48 ? 24 : 1) takeUsual(state.now - hours * hourMs);
    const existing = [...usual];
    state.snapshots = [...usual];
    for (let hour = 0; hour < 15 * 24; hour++) {
      await pass(1);
      takeUsual(state.now);
      const early = existing.filter((name) => usual.includes(name) && !state.snapshots.includes(name));
      expect(early, `after ${hour} hours`).toEqual([]);
    }
  });
});
