// The leader's side of a share's policy, against a model of the manager's modules.

import { describe, expect, it } from "vitest";
import { snapshotRecommendations } from "#features/monitoring/advise/snapshot-advice.ts";
import { scheduleConditions } from "#features/storage/snapshots/conditions.ts";
import {
  removePolicy,
  setDefaultPolicy,
  setPolicy,
} from "#features/storage/snapshots/scheduling/policies.ts";
import { scheduledName } from "#features/storage/snapshots/scheduling/retention.ts";
import { policiesOf } from "#features/storage/snapshots/scheduling/stored-policies.ts";
import { holdKey, policyKey, shareKey } from "#test/support/entry-keys.ts";
import { cluster, leader, photos, type Schedule, signal, target } from "#test/support/snapshot-cluster.ts";

describe("the schedule of a share", () => {
  it("is applied only by the leader", async () => {
    const { state, keep, advance } = cluster();
    state.holder = "another";
    await keep("24h");
    expect(state.schedules).toEqual([]);
    state.holder = leader;
    await advance(0);
    expect(state.schedules).toMatchObject([{ schedule: "1h", retention: { h: 24 } }]);
    expect(state.snapshots).toEqual([scheduledName(state.now)]);
  });

  it("never has a partial retention while its numbers change", async () => {
    const { state, keep } = cluster();
    await keep("24h,7d");
    await keep("24h,14d");
    expect(state.retentions).toEqual([{ h: 24, d: 7 }, {}, { h: 24, d: 14 }]);
  });

  it("needs a confirmation to remove snapshots that the current policy keeps", async () => {
    const { state, member, keep } = cluster();
    await keep("24h,7d");
    state.snapshots.push(scheduledName(0), scheduledName(86_400_000));
    await expect(keep("2h")).rejects.toMatchObject({
      code: "DATA_LOSS_UNCONFIRMED",
      message: expect.stringContaining("1 existing snapshot,"),
    });
    await keep("3h");
    expect(await setPolicy(member, target, { keep: "1h", confirmed: true }, signal)).toMatchObject({
      keep: "1h",
    });
  });

  it("shares Ceph's limit with the policy of its file system", async () => {
    const { member, keep } = cluster();
    const keepAll = (text: string) =>
      setPolicy(member, { kind: "fs", name: "shares" }, { keep: text, confirmed: true }, signal);
    await expect(keepAll("46d")).rejects.toMatchObject({ code: "SNAPSHOT_LIMIT" });
    await keepAll("40d");
    await expect(keep("41h")).rejects.toThrow("at most 40 snapshots");
  });

  it("is reactivated within an hour, even if it is daily", async () => {
    const { state, keep, advance } = cluster();
    await keep("7d");
    state.schedules = state.schedules.map((one) => ({ ...one, active: false }));
    await advance(60);
    expect(state.schedules).toMatchObject([{ schedule: "1d", active: true }]);
  });

  it("is suspended and reported while the monitors do not know its file system", async () => {
    const { state, keep, advance } = cluster();
    await keep("24h");
    state.hasFileSystem = false;
    await advance(60);
    expect(scheduleConditions(state.services)).toMatchObject([
      { text: expect.stringMatching(/no file system shares.*policy remove share:photos$/) },
    ]);
    state.hasFileSystem = true;
    await advance(1);
    expect([scheduleConditions(state.services), state.snapshots.length]).toEqual([[], 2]);
  });

  it("is removed from a file system that returns after the policy was removed", async () => {
    const { state, member, keep, advance } = cluster();
    await keep("24h");
    state.hasFileSystem = false;
    removePolicy(member, target);
    await advance(1);
    state.hasFileSystem = true;
    await advance(1);
    expect(state.schedules).toEqual([]);
  });

  it("keeps snapshots from the future out of Ceph's retention, and leaves their removal to the owner", async () => {
    const { state, keep, advance } = cluster();
    const future = [1, 2, 3].map((hour) => scheduledName(Date.UTC(2031, 0, 1, hour)));
    await keep("2h");
    state.snapshots.push(...future);
    for (let hour = 0; hour < 3; hour++) await advance(60);
    expect(state.schedules).toMatchObject([{ active: false }]);
    expect(state.snapshots).toEqual([...future, ...[state.now - 3_600_000, state.now].map(scheduledName)]);
    expect(scheduleConditions(state.services)).toMatchObject([
      { code: "SNAPSHOTS_IN_FUTURE", text: expect.stringMatching(/3 snapshots .*2031-01-01/) },
    ]);
    state.snapshots.splice(0, 3);
    await advance(5);
    expect([state.schedules[0]?.active, scheduleConditions(state.services)]).toEqual([true, []]);
  });

  it("takes snapshots although it was stored while the clock was ahead", async () => {
    const { state, advance } = cluster();
    const notBefore = Date.UTC(2031, 0);
    state.services[policyKey(target)] = { target: "photos", fs: "shares", keep: "2h", notBefore };
    await advance(0);
    expect(state.snapshots).toEqual([scheduledName(state.now)]);
  });

  it("needs a confirmation for a loss that snapshots from the future would conceal", async () => {
    const { state, keep, advance } = cluster();
    await keep("2h");
    await advance(60);
    state.snapshots.push(...[1, 2].map((day) => scheduledName(Date.UTC(2031, 0, day))));
    await expect(keep("2d")).rejects.toMatchObject({ code: "DATA_LOSS_UNCONFIRMED" });
  });

  it("suspends Ceph's schedule for a restore even if the snapshots cannot be listed", async () => {
    const { state, keep, advance } = cluster();
    await keep("2h");
    state.isListingBroken = true;
    state.services[holdKey("job")] = { target: "photos", snapshots: [], inPlace: false, member: leader };
    await advance(60);
    expect([state.schedules[0]?.active, state.snapshots.length]).toEqual([false, 1]);
  });

  it("prunes nothing while a restore runs", async () => {
    const { state, keep, advance } = cluster();
    await keep("2h");
    await advance(60);
    state.services[holdKey("job")] = { target: "PHOTOS", snapshots: [], inPlace: false, member: leader };
    await advance(60);
    expect([state.schedules[0]?.active, state.snapshots.length]).toEqual([false, 3]);
    delete state.services[holdKey("job")];
    await advance(60);
    expect([state.schedules[0]?.active, state.snapshots.length]).toEqual([true, 2]);
  });

  it.each([
    ["16.2.15", "18.2.7"],
    ["17.2.7", "17.2.8"],
    ["18.2.2", "18.2.4"],
  ])("keeps months without Ceph %s, and hands them over to Ceph %s", async (older, newer) => {
    const { state, keep, advance } = cluster();
    state.managers = [newer, older];
    await keep("7d");
    expect(state.schedules).toMatchObject([{ active: true }]);
    await keep("12mo");
    for (let day = 0; day < 40; day++) await advance(24 * 60);
    expect(state.schedules).toMatchObject([{ active: false }]);
    expect(state.snapshots).toEqual(["scheduled-2026-03-31-10_30_00_UTC", scheduledName(state.now)]);
    state.managers = [newer];
    await advance(60);
    expect(state.schedules).toMatchObject([{ active: true, retention: { M: 12 } }]);
  });

  it("keeps minutes without Ceph 16", async () => {
    const { state, keep, advance } = cluster();
    state.managers = ["16.2.15"];
    await keep("5min");
    expect(state.schedules).toEqual([]);
    await advance(2);
    expect(state.snapshots).toHaveLength(2);
  });

  it.each([
    [null, 90],
    ["40d", 50],
  ])("leaves snapshots for backups during a long restore (file system policy: %s)", async (fsKeep, most) => {
    const { state, keep, advance } = cluster();
    if (fsKeep !== null)
      state.services[policyKey({ kind: "fs", name: "shares" })] = {
        target: "fs:shares",
        fs: "shares",
        keep: fsKeep,
        notBefore: 0,
      };
    await keep("24h");
    const [oldest] = state.snapshots;
    state.services[holdKey("job")] = { target: "photos", snapshots: [], inPlace: true, member: leader };
    for (let hour = 0; hour < 110; hour++) await advance(60);
    expect([state.snapshots[0], state.snapshots.length]).toEqual([oldest, most]);
    expect(scheduleConditions(state.services).at(-1)?.text).toMatch(
      /is paused .*limit is almost reached.*If the restore was interrupted, run the restore again$/,
    );
    delete state.services[holdKey("job")];
    await advance(0);
    expect(state.snapshots).toHaveLength(24);
  });

  it("continues in a full cluster without the manager's module, which gets the policy afterwards", async () => {
    const { state, keep, advance } = cluster();
    state.isFull = true;
    await keep("24h");
    await advance(60);
    await advance(10);
    expect([state.snapshots.length, scheduleConditions(state.services)]).toEqual([2, []]);
    state.isFull = false;
    await advance(0);
    expect(state.schedules).toMatchObject([{ active: true, retention: { h: 24 } }]);
  });

  it("prunes nothing in a full cluster, where it cannot see an operator's schedule, and leaves room for backups", async () => {
    const { state, keep, advance } = cluster();
    state.isFull = true;
    await keep("2h");
    for (let hour = 0; hour < 100; hour += 1) await advance(60);
    expect(state.snapshots).toHaveLength(90);
    expect(scheduleConditions(state.services)).toMatchObject([{ code: "SNAPSHOTS_STOPPED" }]);
  });

  it("sends two commands for a snapshot that Ceph has taken", async () => {
    const { state, keep, advance } = cluster();
    await keep("24h");
    state.snapshots.push(scheduledName(Date.parse("2026-03-04T11:00:00Z")));
    state.commands = [];
    await advance(60);
    expect(state.commands).toEqual([
      "fs subvolume snapshot ls",
      expect.stringContaining("snap-schedule status"),
    ]);
  });

  it("enables Ceph's module only while it is disabled", async () => {
    const { state, keep, advance } = cluster();
    await keep("24h");
    await advance(60);
    const { enablings } = state;
    await advance(60);
    expect(state.enablings).toBe(enablings);
    Object.assign(state, { enablings: 0, schedules: [] });
    await advance(60);
    expect(state).toMatchObject({ enablings: 1, schedules: [{ active: true }] });
  });

  it("is reported after five minutes of failure, and the files still get their snapshots", async () => {
    const { state, keep, advance } = cluster();
    const conditions = (): string[] => scheduleConditions(state.services).map(({ text }) => text);
    await keep("24h");
    state.isModuleBroken = true;
    await advance(60);
    expect([conditions(), state.snapshots.length]).toEqual([[], 2]);
    await advance(5);
    expect(conditions()).toEqual([expect.stringMatching(/the share photos has stopped .*cannot load/)]);
    state.isModuleBroken = false;
    await advance(1);
    expect(conditions()).toEqual([]);
  });
});

describe("the policy of a file system", () => {
  it("follows a rename, also if an earlier version has stored it, but not during a restore", async () => {
    const { state, advance } = cluster();
    const fs = { kind: "fs", name: "shares" } as const;
    const running = (): string[] =>
      policiesOf(state.services).flatMap((one) => (one.keep ? `${one.target} ${one.fs}` : []));
    state.services[policyKey(fs)] = { target: "fs:shares", fs: "shares", keep: "7d", notBefore: 0 };
    await advance(0);
    state.fileSystemName = "home";
    state.services[holdKey("job")] = { target: "fs:shares", snapshots: [], inPlace: true, member: leader };
    await advance(60);
    expect(running()).toEqual(["fs:shares shares"]);
    delete state.services[holdKey("job")];
    await advance(1);
    expect(running()).toEqual(["fs:home home"]);
  });
});

describe("the default policy", () => {
  async function schedulesAfterCreation({
    state,
    member,
    ceph,
    advance,
  }: ReturnType<typeof cluster>): Promise<Schedule[]> {
    delete state.services[shareKey("photos")];
    await advance(0);
    expect(state.schedules).toEqual([]);
    await setDefaultPolicy(member, ceph, photos, signal);
    state.services[shareKey("photos")] = photos;
    await advance(0);
    return state.schedules;
  }

  it("is given to a new share, without a snapshot of the empty directory", async () => {
    const created = cluster();
    expect(await schedulesAfterCreation(created)).toMatchObject([{ retention: { h: 24, d: 7, w: 4 } }]);
    expect(created.state.snapshots).toEqual([]);
  });

  it("keeps three days of a new Time Machine share", async () => {
    const { state, member, ceph, advance } = cluster();
    const mac = { ...photos, timeMachine: true };
    delete state.services[shareKey("photos")];
    await setDefaultPolicy(member, ceph, mac, signal);
    state.services[shareKey("photos")] = mac;
    await advance(0);
    expect(state.schedules).toMatchObject([{ schedule: "1d", retention: { d: 3 } }]);
  });

  it("is only offered for change when a share becomes a Time Machine share", async () => {
    const { state, keep, advance } = cluster();
    await keep("24h,7d,4w");
    expect(snapshotRecommendations(state.services)).toEqual([]);
    state.services[shareKey("photos")] = { ...photos, timeMachine: true };
    await advance(60);
    expect(state.schedules).toMatchObject([{ retention: { h: 24, d: 7, w: 4 } }]);
    expect(snapshotRecommendations(state.services)).toMatchObject([
      { commands: ["microceph snapshot policy set photos --keep 3d"] },
    ]);
    await keep("14d,24h");
    expect(snapshotRecommendations(state.services)).toEqual([]);
  });

  it("does not replace the policy of kept files", async () => {
    const kept = cluster();
    await kept.keep("12mo");
    expect((await schedulesAfterCreation(kept)).map(({ retention }) => retention)).toEqual([{ M: 12 }]);
  });

  it("does not prune the snapshots of kept files that have no policy", async () => {
    const kept = cluster();
    kept.state.snapshots.push(scheduledName(0));
    expect(await schedulesAfterCreation(kept)).toEqual([]);
  });
});
