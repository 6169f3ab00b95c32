import { dirname } from "node:path";
import { beforeEach, describe, expect, it, vi } from "vitest";
import * as adminTask from "#ceph/command/admin-task.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { feature } from "#features/storage/snapshots/feature.ts";
import * as changeCheck from "#features/storage/snapshots/mass-changes/change-check.ts";
import { runPurge } from "#features/storage/snapshots/purge-job.ts";
import {
  planPurge,
  refuseOverfullOsd,
  refuseUnconfirmedPurge,
} from "#features/storage/snapshots/purge-plan.ts";
import { purgedSentences } from "#features/storage/snapshots/purge-text.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { holdKey, shareKey } from "#test/support/entry-keys.ts";
import { cluster, leader, signal } from "#test/support/snapshot-cluster.ts";
import { sampleShare, servicesWith } from "../../access/shares/samples.ts";

beforeEach(() => {
  vi.spyOn(changeCheck, "checkForMassChange").mockResolvedValue();
  return () => vi.restoreAllMocks();
});

async function withSnapshots() {
  const { state, member, keep, advance } = cluster();
  await keep("24h");
  state.snapshots.push("mine", "backup-1");
  const plan = () => planPurge(member, commandsOf(member), [], signal);
  const work = { cluster: member, memory: null, remember: () => undefined, report: () => undefined, signal };
  const confirm = async () => {
    const request = { ...(await plan()), confirmedAt: state.now };
    return () => runPurge(request, work);
  };
  const hold = (snapshot: string, failed: boolean): void => {
    state.services[holdKey("job")] = {
      target: "photos",
      snapshots: [snapshot],
      inPlace: true,
      member: leader,
      failed,
    };
  };
  return { state, member, advance, plan, confirm, hold };
}

describe("a purge", () => {
  it("says what would be lost, and deletes nothing without a confirmation", async () => {
    const { state, plan } = await withSnapshots();
    const planned = await plan();
    expect(() => refuseUnconfirmedPurge(planned)).toThrow(
      /^this would delete 2 snapshots of share:photos \(1 scheduled, mine\)\. .* only from a backup$/,
    );
    expect(state.snapshots).toHaveLength(3);
  });

  it("is confirmed only with its targets, so that it cannot delete more than was listed", async () => {
    const { state, member } = await withSnapshots();
    const start = vi.fn();
    const call = { cluster: member, ceph: commandsOf(member), signal, start };
    const purge = (targets: string[]) =>
      feature.handlers.purgeSnapshots({ targets, confirmed: true }, call as never);
    await expect(purge([])).rejects.toMatchObject({
      code: "DATA_LOSS_UNCONFIRMED",
      hint: expect.stringContaining("microceph snapshot purge share:photos --yes-i-really-mean-it"),
    });
    expect(start).not.toHaveBeenCalled();
    await purge(["share:photos"]);
    expect(start.mock.calls[0]?.[1].removed).toEqual([
      { target: "share:photos", snapshots: state.snapshots.filter((name) => name !== "backup-1").toSorted() },
    ]);
  });

  it("spares a backup's snapshot and later ones, can run twice, and is not undone by the schedule", async () => {
    const { state, confirm, advance } = await withSnapshots();
    const purge = await confirm();
    state.snapshots.push("later");
    await purge();
    expect(purgedSentences(await purge())).toEqual([
      "Deleted 2 snapshots of share:photos (1 scheduled, mine).",
      "Kept for a hold, a restore, a backup or a clone: 1 snapshot of share:photos (backup-1).",
      "Ceph frees the space in the background.",
    ]);
    await advance(1);
    expect(state.snapshots).toEqual(["backup-1", "later"]);
  });

  it("spares the snapshots of a restore that has stopped, or that began after the confirmation", async () => {
    const { state, plan, confirm, hold } = await withSnapshots();
    const purge = await confirm();
    hold("mine", true);
    expect((await plan()).spared).toEqual([{ target: "share:photos", snapshots: ["backup-1", "mine"] }]);
    await purge();
    expect(state.snapshots).toEqual(["mine", "backup-1"]);
  });

  it("does not continue after a long interruption", async () => {
    const { state, confirm } = await withSnapshots();
    const purge = await confirm();
    state.now += 16 * 60_000;
    await expect(purge()).rejects.toMatchObject({ code: "DATA_LOSS_UNCONFIRMED" });
    expect(state.snapshots).toHaveLength(3);
  });

  it("includes the files that a removed share has left, but no pool in which snapshots hold nothing", async () => {
    const { state, plan } = await withSnapshots();
    delete state.services[shareKey("photos")];
    expect((await plan()).removed).toHaveLength(1);
    state.clones = 0;
    expect((await plan()).removed).toEqual([]);
  });

  it("is refused instead of waiting if an OSD is too full to record it", async () => {
    const { state, member } = cluster();
    const check = () => refuseOverfullOsd(member, commandsOf(member), signal);
    Object.assign(state, { isFull: true, fill: 0.96 });
    await check();
    state.fill = 0.98;
    await expect(check()).rejects.toMatchObject({ code: "CEPH_REFUSED" });
  });

  it("does not promise space while copies are missing", async () => {
    const { state, plan } = await withSnapshots();
    state.groupState = "active+undersized";
    expect(purgedSentences(await plan()).at(-1)).toMatch(/frees the space only after the offline node/);
  });

  it("runs while data is moving, and says how much of the space returns only later", async () => {
    const { state, member, confirm } = await withSnapshots();
    state.groupState = "active+remapped+backfill_wait";
    const states = [state.groupState, "active+clean", "active+clean+remapped", "active+clean+snaptrim"];
    const groups = [...states.map((one) => ({ pool: 2, state: one })), { pool: 1, state: state.groupState }];
    vi.spyOn(commandsOf(member), "placementGroups").mockResolvedValue(groups as never);
    const purge = await confirm();
    expect(purgedSentences(await purge()).at(-1)).toMatch(/about 25 % of the space only after the move/);
    expect(state.snapshots).toEqual(["backup-1"]);
  });
});

it("plans the purge of 60 shares with two commands and one task", async () => {
  const { state, member } = cluster();
  const shares = Array.from({ length: 60 }, (_, at) => sampleShare({ name: `share${at}` }));
  state.services = { ...servicesWith(...shares) };
  const names = Object.fromEntries(shares.map(({ path }) => [dirname(path), ["monday"]]));
  const task = vi.spyOn(adminTask, "runAsAdmin").mockResolvedValue(names);
  const run = vi.spyOn(commandsOf(member), "run");
  const plan = await planPurge(member, commandsOf(member), [], signal);
  expect([plan.removed.length, run.mock.calls.length, task.mock.calls.length]).toEqual([60, 2, 1]);

  state.snapshots = ["tuesday"];
  task.mockRejectedValue(new MicrocephError("PROGRAM_FAILED", "could not mount"));
  const { removed } = await planPurge(member, commandsOf(member), [], signal);
  expect(removed.map(({ snapshots }) => snapshots.join())).toEqual(Array(60).fill("tuesday"));
});
