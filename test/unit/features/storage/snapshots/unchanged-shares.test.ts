// The hourly checks of many shares, with the leader's scheduler and a model of the Python tasks.

import { hash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { gunzipSync, gzipSync } from "node:zlib";
import { afterEach, expect, it, vi } from "vitest";
import { z } from "zod";
import * as adminTask from "#ceph/command/admin-task.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { backupHolds } from "#features/storage/share-volumes/change-holds.ts";
import { checkForMassChange } from "#features/storage/snapshots/mass-changes/change-check.ts";
import { checkUnchangedShares } from "#features/storage/snapshots/mass-changes/unchanged-shares.ts";
import { CheckRound } from "#features/storage/snapshots/scheduling/check-round.ts";
import { setPolicy } from "#features/storage/snapshots/scheduling/policies.ts";
import { scheduledName } from "#features/storage/snapshots/scheduling/retention.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { cluster, signal } from "#test/support/snapshot-cluster.ts";
import { sampleShare, servicesWith } from "../../access/shares/samples.ts";

afterEach(() => void vi.restoreAllMocks());

const files = Array.from({ length: 20 }, (_, at) => ({
  ...{ path: `/${at}`, inodes: [at], size: 1, ctime: 0, digest: "" },
}));
const requestSchema = z.object({
  root: z.string().default(""),
  shares: z.array(z.object({ root: z.string(), previous: z.object({ total: z.number() }) })).default([]),
  entries: z
    .array(z.object({ key: z.string(), previous: z.string().nullable(), value: z.string() }))
    .default([]),
});
const keyOf = (name: string): string => `microceph/share-samples/${name}`;

/** Each share has a record in the oldest form, without weights and folders. */
async function office(count: number) {
  const world = cluster(checkForMassChange, checkUnchangedShares);
  const { state, member } = world;
  const shares = Array.from({ length: count }, (_, at) => sampleShare({ name: `share${at}` }));
  state.services = { ...servicesWith(...shares) };
  for (const { name, path } of shares) {
    const record = {
      path,
      at: state.now,
      sample: { files, total: 20 },
      trend: { onsets: [], reported: null },
    };
    state.secrets.set(keyOf(name), gzipSync(JSON.stringify(record)).toString("base64"));
    await setPolicy(member, { kind: "share", name }, { keep: "24h", confirmed: false }, signal);
  }
  const model = { encrypted: "", hangsAt: "", whileFinding: (): unknown => undefined };
  const task = vi
    .spyOn(adminTask, "runAsAdmin")
    .mockImplementation(async (_, { name, request, onProgress }) => {
      const { root, shares: asked, entries } = requestSchema.parse(request);
      if (name === "shares.sample:run")
        return {
          sample: { files, total: 20 },
          lost: root === model.encrypted ? files.map((one) => ({ ...one, weight: 1 })) : [],
        };
      if (name === "shares.unchanged:find") model.whileFinding();
      for (const one of asked) {
        if (one.root === model.hangsAt) throw new MicrocephError("DEADLINE_EXCEEDED", "timed out");
        if (one.root !== model.encrypted && one.previous.total > 0) onProgress?.(one.root);
      }
      const current = entries.filter(
        ({ key, previous }) => hash("sha256", state.secrets.get(key) ?? "") === previous,
      );
      for (const { key, value } of current) state.secrets.set(key, value);
      return current.map(({ key }) => key);
    });
  const ceph = commandsOf(member);
  const programs = [task, vi.spyOn(ceph, "secret"), vi.spyOn(ceph, "secrets"), vi.spyOn(ceph, "setSecret")];
  /** Ceph takes the snapshots. Returns the number of programs. */
  const hour = (): Promise<number> => {
    for (const one of programs) one.mockClear();
    state.snapshots.push(scheduledName(state.now + 30 * 60_000));
    return world.advance(60).then(() => programs.reduce((sum, { mock }) => sum + mock.calls.length, 0));
  };
  const checkedAlone = (): string[] =>
    task.mock.calls.flatMap(([, { request }]) => requestSchema.parse(request).root.split("/")[3] ?? []);
  const checkedAt = (name: string): unknown =>
    JSON.parse(gunzipSync(Buffer.from(state.secrets.get(keyOf(name)) ?? "", "base64")).toString()).at;
  return { state, shares, model, hour, checkedAlone, checkedAt };
}

it.each([3, 20])("checks %i unchanged shares with three programs", async (count) => {
  const { state, shares, hour, checkedAt } = await office(count);
  expect([await hour(), await hour()]).toEqual([3, 3]);
  expect(new Set(shares.map(({ name }) => checkedAt(name)))).toEqual(new Set([state.now]));
});

it("holds a changed share's state from the last joint check", async () => {
  const { state, shares, model, hour, checkedAlone } = await office(4);
  await hour();
  const good = state.now;
  model.encrypted = shares[1]?.path ?? "";
  await hour();
  expect(checkedAlone()).toEqual(["share1"]);
  expect(backupHolds(state.services).map(({ before }) => Date.parse(before))).toEqual([good]);
  model.encrypted = "";
  await hour();
  expect(checkedAlone()).toEqual(["share1"]);
});

it("keeps the results from before a timeout, and checks the other shares one by one", async () => {
  const { state, shares, model, hour, checkedAlone, checkedAt } = await office(4);
  model.hangsAt = shares[2]?.path ?? "";
  await hour();
  expect(checkedAlone()).toEqual(["share2", "share3"]);
  expect(shares.map(({ name }) => checkedAt(name))).toEqual(Array(4).fill(state.now));
});

it("checks the other shares together although one record is damaged", async () => {
  const { state, hour, checkedAlone, checkedAt } = await office(3);
  state.secrets.set(keyOf("share0"), "damaged");
  await hour();
  expect([checkedAlone(), checkedAt("share1")]).toEqual([[], state.now]);
});

it("checks a share again whose record another check has replaced meanwhile", async () => {
  const { state, model, hour, checkedAlone } = await office(3);
  model.whileFinding = () => state.secrets.delete(keyOf("share1"));
  await hour();
  expect(checkedAlone()).toEqual(["share1"]);
});

it("lets no waiting policy go on to prune after a cancellation", async () => {
  const round = new CheckRound(async (names) => new Set(names));
  const outcome = Promise.withResolvers<unknown>();
  await round.takeTurn((join) => join(["photos"]).then(outcome.resolve, outcome.resolve));
  round.cancel();
  expect(await outcome.promise).toMatchObject({ code: "CANCELLED" });
});

it("leaves Ceph's schedule of minutes running if the leader loses its role during a round", async () => {
  const { state, member, keep, advance } = cluster();
  await keep("10min");
  state.snapshots.push(scheduledName(state.now + 60_000));
  const { run } = commandsOf(member);
  vi.spyOn(commandsOf(member), "run").mockImplementation((words) => {
    if (words[1] === "snap-schedule") state.holder = "another member";
    return run(words);
  });
  await advance(2);
  await nextTurn();
  expect([state.holder, state.schedules.map(({ active }) => active)]).toEqual(["another member", [true]]);
});

it("lets only an urgent policy end a long round early", async () => {
  const round = new CheckRound(async (ids) => new Set(ids));
  const clock = vi.spyOn(performance, "now").mockReturnValue(0);
  const overdue: boolean[] = [];
  for (const isUrgent of [false, true]) {
    await round.takeTurn(async (join) => void (await join(["photos"], isUrgent)));
    clock.mockReturnValue(performance.now() + 10_000);
    overdue.push(round.isOverdue);
  }
  await round.finish(signal);
  expect(overdue).toEqual([false, true]);
});
