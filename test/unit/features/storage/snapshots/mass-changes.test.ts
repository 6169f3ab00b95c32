// Holds after a mass change, with the leader's scheduler and a model of the share's files.

import { hash } from "node:crypto";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import * as adminTask from "#ceph/command/admin-task.ts";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { runRemoval } from "#features/access/shares/jobs.ts";
import * as applied from "#features/access/smb/applied.ts";
import { forViewer } from "#features/admin/page-server/viewer-reply.ts";
import { tags } from "#features/protection/backup/restic/tags.ts";
import { holdsByBackup, rethrowNamingHolds } from "#features/protection/backup/saving/held-copies.ts";
import { backupHolds, heldChanges, heldSnapshots } from "#features/storage/share-volumes/change-holds.ts";
import * as subvolumes from "#features/storage/share-volumes/subvolumes.ts";
import * as fileTask from "#features/storage/snapshots/file-task.ts";
import { runFileTask } from "#features/storage/snapshots/file-task.ts";
import { checkForMassChange } from "#features/storage/snapshots/mass-changes/change-check.ts";
import { massChangeConditions } from "#features/storage/snapshots/mass-changes/conditions.ts";
import {
  intactTimeOf,
  recordRestore,
  releaseHolds,
} from "#features/storage/snapshots/mass-changes/holding.ts";
import { runPurge } from "#features/storage/snapshots/purge-job.ts";
import { planPurge } from "#features/storage/snapshots/purge-plan.ts";
import { purgedSentences } from "#features/storage/snapshots/purge-text.ts";
import { setPolicy } from "#features/storage/snapshots/scheduling/policies.ts";
import { scheduledName } from "#features/storage/snapshots/scheduling/retention.ts";
import { removeSnapshot } from "#features/storage/snapshots/snapshots.ts";
import type { Target } from "#features/storage/snapshots/target.ts";
import { sentence } from "#health/text.ts";
import * as clusterReport from "#node/member/cluster-report.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { holdKey, shareKey } from "#test/support/entry-keys.ts";
import { cluster, leader, photos, signal, target } from "#test/support/snapshot-cluster.ts";

beforeEach(() => {
  vi.spyOn(adminTask, "runAsAdmin").mockResolvedValue("0");
  vi.spyOn(fileTask, "runFileTask").mockResolvedValue(undefined);
  return () => vi.restoreAllMocks();
});

const sampleRequest = z.object({
  previous: z
    .object({ files: z.array(z.looseObject({ ctime: z.number(), inodes: z.array(z.number()) })) })
    .nullable(),
});
let world: ReturnType<typeof cluster>;
/** The change time of each file. The sample has all files. */
let files: number[];
let isReadable: boolean;
let isWeighted: boolean;
/** What the task finds in the snapshots since the last check, newest first. */
let recent: { name: string; takenAt: number; lostFraction: number }[];
let folderOf: (file: number) => string;

const rewrite = (from = 0, to = files.length): unknown => files.fill(world.state.now / 1000 + 1, from, to);
const conditions = () => massChangeConditions(world.state.services);
const heldTimes = (): number[] => backupHolds(world.state.services).map(({ before }) => Date.parse(before));

async function hours(count: number, work: (hour: number) => unknown = () => undefined): Promise<void> {
  for (let hour = 0; hour < count; hour++) {
    work(hour);
    await world.advance(60);
  }
}

/** Returns the time of the last good snapshot. */
async function begin(keep = "3h"): Promise<number> {
  await world.keep(keep);
  await hours(3);
  return world.state.now;
}

beforeEach(() => {
  [world, files, isReadable] = [cluster(checkForMassChange), Array(64).fill(0), true];
  [folderOf, isWeighted, recent] = [() => "dir", true, []];
  vi.mocked(runAsAdmin).mockImplementation(async (_, { request }) => {
    if (!isReadable) throw new Error("no metadata server");
    const drawn = files.map((ctime, at) => ({
      path: `/${folderOf(at)}/${at}`,
      inodes: [at],
      size: 1,
      ctime,
      digest: "",
      ...(isWeighted && { weight: 1 }),
    }));
    const lost = sampleRequest
      .parse(request)
      .previous?.files.filter(({ ctime, inodes: [at = 0] }) => ctime !== files[at]);
    return { sample: { files: drawn, total: files.length }, lost: lost ?? [], snapshots: recent };
  });
});

it.each([1, 3])(
  "holds the last good snapshot under the policy %ih until the owner releases it",
  async (count) => {
    const good = await begin(`${count}h`);
    const { state, member } = world;
    expect(state.schedules.some(({ active }) => active)).toBe(count > 1);
    rewrite();
    await hours(5);
    await world.advance(20 * 24 * 60);
    expect([state.snapshots[0], state.snapshots.length, heldTimes()]).toEqual([
      scheduledName(good),
      count + 1,
      [good],
    ]);
    expect(conditions()).toMatchObject([
      { text: expect.stringContaining(`restore photos ${scheduledName(good)}`) },
    ]);
    expect(() => rethrowNamingHolds(member, new MicrocephError("BACKUP_TARGET_FULL", "full"))).toThrow(
      "Held backups of share:photos",
    );
    expect(() => releaseHolds(member, target, false)).toThrow("only good versions");
    releaseHolds(member, target, true);
    await hours(1);
    expect([state.snapshots.length, heldTimes(), conditions()]).toEqual([count, [], []]);
  },
);

it("names the users in the alert, but neither to a viewer nor in a backup", async () => {
  const good = await begin();
  const sample = vi.mocked(runAsAdmin).getMockImplementation() ?? expect.unreachable();
  const actors = [{ user: "mallory", computer: "pc", address: "10.0.0.5", count: 64, first: 0, last: 60 }];
  vi.spyOn(clusterReport, "namedMembers").mockReturnValue([]);
  const coverage = { begin: 0, periods: [], gaps: [], dropped: {} };
  const requests: object[] = [];
  vi.mocked(runAsAdmin).mockImplementation(async (paths, task, call) => {
    if (!task.name.startsWith("shares.change_record:")) return sample(paths, task, call);
    requests.push(task.request);
    return { actors, coverage };
  });
  await hours(2);
  expect(requests).toEqual([]);
  rewrite();
  await hours(1);
  expect(requests).toMatchObject([{ share: photos.path, since: good / 1000 + 7200 }]);
  expect(conditions()[0]?.text).toContain("mallory on pc (10.0.0.5) made at least 64 deletions or renames");
  expect(conditions()[0]?.text).not.toContain("gap");
  const hidden = [forViewer("status", conditions()), heldChanges(world.state.services)];
  expect(JSON.stringify(hidden)).not.toContain("mallory");
});

it("reports a gap if the gateway's host has not delivered its changes for the alert", async () => {
  await begin();
  const sample = vi.mocked(runAsAdmin).getMockImplementation() ?? expect.unreachable();
  vi.spyOn(clusterReport, "namedMembers").mockReturnValue([]);
  const coverage = { begin: 0, periods: [{ host: "gone", since: 0, cause: null }], gaps: [], dropped: {} };
  vi.mocked(runAsAdmin).mockImplementation(async (paths, task, call) =>
    task.name.startsWith("shares.change_record:") ? { actors: [], coverage } : sample(paths, task, call),
  );
  rewrite();
  await hours(1);
  expect(conditions()[0]?.text).toContain("may have a gap");
});

it("holds the snapshot, and reports a gap, if the record of changes cannot be read", async () => {
  const good = await begin();
  rewrite();
  await hours(1);
  expect([heldTimes(), conditions()[0]?.text]).toEqual([[good], expect.stringContaining("may have a gap")]);
});

it("suspends Ceph's schedule within the slot in which Ceph has taken a snapshot of the damage", async () => {
  await begin();
  rewrite();
  world.state.snapshots.push(scheduledName(world.state.now + 3_600_000));
  await hours(1);
  await world.advance(0);
  expect(world.state.schedules).toMatchObject([{ active: false }]);
});

it("sends one alert for a change that takes eight days, and holds a snapshot from before it", async () => {
  await begin("24h");
  await hours(24);
  const good = world.state.now;
  await hours(8 * 24, (hour) => hour % 3 === 0 && rewrite(hour / 3, hour / 3 + 1));
  // The first three losses took six hours, and the margin is twice that.
  const held = good - 12 * 3_600_000;
  expect([conditions().length, world.state.snapshots[0], heldTimes()]).toEqual([
    1,
    scheduledName(held),
    [held],
  ]);
});

it("does not report the rest of a deletion as a second change", async () => {
  await begin();
  files.length = 30;
  await hours(1);
  await world.advance(1);
  files.length = 0;
  await hours(1);
  expect(conditions()).toHaveLength(1);
});

it("counts busy files once, and ends their provisional hold", async () => {
  await begin();
  await hours(6, () => rewrite(0, 20));
  expect([conditions(), heldTimes().length]).toEqual([[], 1]);
  await world.advance(73 * 60);
  expect(heldTimes()).toEqual([]);
});

it("does not place a released provisional hold again", async () => {
  await begin();
  await hours(1, () => rewrite(0, 20));
  releaseHolds(world.member, target, true);
  await hours(1);
  expect(heldTimes()).toEqual([]);
});

it.each([
  [2, 2, 0],
  [3, 5, 0],
  [5, 5, 1],
  [32, 64, 0],
  [33, 64, 1],
])("answers a change of %i of %i files with %i alerts", async (changed, total, alerts) => {
  files.length = total;
  await begin();
  await hours(1, () => rewrite(0, changed));
  expect(conditions()).toHaveLength(alerts);
});

it("alerts again for later changes, and keeps only the first two holds", async () => {
  const good = await begin();
  const incidents = new Set<string | undefined>();
  for (let change = 0; change < 4; change++) {
    rewrite();
    await hours(1);
    await world.advance(47 * 60);
    for (const { incidentId } of conditions()) incidents.add(incidentId);
  }
  expect([incidents.size, conditions().length, heldTimes()]).toEqual([4, 3, [good, good + 48 * 3_600_000]]);
  for (const { text } of conditions()) expect(text).toContain(`restore photos ${scheduledName(good)}`);
});

it("recommends the release only after a restore from before the change, and then alerts again", async () => {
  const good = await begin();
  await hours(1, () => rewrite());
  const commands = () => conditions().map(({ advice }) => advice && sentence(advice).command);
  const restore = `microceph snapshot restore photos ${scheduledName(good)} --in-place --delete`;
  const { now } = world.state;
  recordRestore(world.member, photos, { path: "", takenAt: good + 1, now });
  recordRestore(world.member, photos, { path: "dir/1", takenAt: good, now });
  expect(commands()).toEqual([restore]);
  recordRestore(world.member, photos, { path: "", takenAt: good, now });
  expect(commands()).toEqual(["microceph snapshot release photos --yes-i-really-mean-it"]);
  await hours(1);
  await hours(1, () => rewrite());
  expect(commands()).toEqual(Array(2).fill(expect.stringContaining(scheduledName(now + 3_600_000))));
});

it("does not add a loss that the owner has released to a later one", async () => {
  await begin();
  files.push(...Array(64).fill(0));
  folderOf = (at) => (at < 50 ? "small" : "large");
  await hours(1);
  await hours(1, () => rewrite(0, 50));
  expect(conditions()).toMatchObject([{ text: expect.stringContaining(" small --in-place`") }]);
  releaseHolds(world.member, target, true);
  await hours(1, () => rewrite(50, 80));
  expect(conditions()).toEqual([]);
});

it("names the folder with its whole loss when that loss reaches half of the share", async () => {
  folderOf = (at) => (at < 40 ? "letters" : "other");
  await begin();
  await hours(4, (hour) => rewrite(10 * hour, 10 * hour + 10));
  expect(conditions()).toMatchObject([{ text: expect.stringMatching(/about 40 files .* "letters" were/) }]);
});

it("continues from the sample of an earlier version, which has no weights", async () => {
  isWeighted = false;
  await begin();
  await hours(1, () => rewrite());
  expect(conditions()[0]?.text).toContain("about 64 files");
});

it("thins out a sample that the monitors would refuse", async () => {
  files = Array(200).fill(0);
  folderOf = (at) => hash("shake256", `${at}`, { outputLength: 400, outputEncoding: "base64url" });
  await begin();
  await hours(1, () => rewrite());
  expect([...world.state.secrets.values()][0]?.length).toBeLessThan(65_536);
  expect(conditions()[0]?.text).toContain("about 200 files");
});

async function purge(purged: Target = target): Promise<string> {
  const { member, state } = world;
  const plan = await planPurge(member, commandsOf(member), [purged], signal);
  const work = { cluster: member, memory: null, remember() {}, report() {}, signal };
  return purgedSentences(await runPurge({ ...plan, confirmedAt: state.now }, work)).join(" ");
}

it("spares and names the held snapshot of a share that was removed without its files", async () => {
  const good = scheduledName(await begin());
  await hours(1, () => rewrite());
  delete world.state.services[shareKey("photos")];
  await hours(1);
  await purge();
  expect(world.state.snapshots).toEqual([good]);
  expect(conditions()[0]?.text).toMatch(new RegExp(`${good} is held.*Create the share again`));
  world.state.services[shareKey("photos")] = photos;
  expect(conditions()[0]?.text).toContain(`restore photos ${good}`);
});

async function removeShare(deleteFiles: boolean): Promise<void> {
  vi.spyOn(subvolumes, "subvolumeIdentity").mockResolvedValue(null);
  vi.spyOn(subvolumes, "deleteSubvolume").mockResolvedValue();
  vi.spyOn(applied, "untilApplied").mockResolvedValue(true);
  const { name, fs, createdAt } = photos;
  const tools = { id: "job", signal, memory: null, isResumed: false, remember() {}, report() {}, atEnd() {} };
  const work = { ...tools, cluster: world.member, ceph: commandsOf(world.member) };
  await runRemoval({ name, fs, createdAt, deleteFiles }, work);
}

it("holds the last good backup of a share that is deleted before the scheduled check", async () => {
  const good = await begin();
  rewrite();
  await removeShare(true);
  expect(heldTimes()).toEqual([good]);
  expect(conditions()[0]?.text).toContain("backup restore share:photos --as NAME");
});

it("holds the last good snapshot of a share that is removed before the scheduled check", async () => {
  const good = scheduledName(await begin());
  rewrite();
  await removeShare(false);
  await hours(1);
  await purge();
  expect(world.state.snapshots).toEqual([good]);
});

const doubts = [
  ["during a suspected change", () => rewrite(0, 20), "were being rewritten"],
  [
    "while its check fails",
    () => vi.mocked(runAsAdmin).mockRejectedValue(new Error("no metadata server")),
    "was failing",
  ],
] as const;

it.each(doubts)("holds the good backup of a share that is deleted %s", async (_, cause, reason) => {
  const good = await begin();
  await hours(1, cause);
  expect([conditions(), heldTimes()]).toEqual([[], [good]]);
  for (const _ of [1, 2]) await removeShare(true);
  await hours(2);
  expect(heldTimes()).toEqual([good]);
  expect(conditions()).toMatchObject([{ code: "REMOVED_SHARE_HELD", text: expect.stringContaining(reason) }]);
  expect(conditions()[0]?.text).not.toContain("scheduled-");
  releaseHolds(world.member, target, true);
  expect([conditions(), heldTimes()]).toEqual([[], []]);
});

it.each(doubts)("holds the good snapshot of a share that is removed %s", async (_, cause) => {
  const good = scheduledName(await begin());
  cause();
  await removeShare(false);
  await purge();
  expect(world.state.snapshots).toEqual([good]);
});

it("holds nothing for a share that is deleted without a doubt", async () => {
  await begin();
  await removeShare(true);
  expect([conditions(), heldTimes()]).toEqual([[], []]);
});

it.each([false, true])(
  "separates the holds of a deleted share and its namesake (%s)",
  async (isOfRemoved) => {
    const first = await begin();
    await hours(1, () => rewrite(0, 20));
    await removeShare(true);
    world.state.services[shareKey("photos")] = { ...photos, path: `${photos.path}5` };
    const second = await begin();
    await hours(1, () => rewrite());
    expect(heldTimes()).toEqual([first, second]);
    releaseHolds(world.member, target, true, isOfRemoved);
    expect(heldTimes()).toEqual([isOfRemoved ? second : first]);
  },
);

it("spares the held snapshot in a purge, even before the scheduled check, until it is released", async () => {
  const good = await begin();
  rewrite();
  const { member, state } = world;
  expect(await purge()).toContain("`microceph snapshot release share:photos --yes-i-really-mean-it`");
  expect(await purge()).toMatch(/^No snapshot was deleted.*snapshot release/);
  expect(state.snapshots).toEqual([scheduledName(good)]);
  releaseHolds(member, target, true);
  await purge();
  expect(state.snapshots).toEqual([]);
});

it.each([
  ["a clean scheduled snapshot", true, 0, true],
  ["a scheduled snapshot that lacks one sampled file", true, 1 / 64, false],
  ["a clean manual snapshot", false, 0, true],
  ["a manual snapshot that lacks one sampled file", false, 1 / 64, false],
])("spares %s from after the last check in a purge", async (_, isScheduled, lostFraction, isAdvised) => {
  const checked = scheduledName(await begin());
  const { state, member } = world;
  const [newer, damaged] = [isScheduled ? scheduledName(state.now + 60_000) : "mine", "damaged"];
  state.snapshots.push(newer, damaged);
  recent = [
    { name: damaged, takenAt: state.now + 90_000, lostFraction: 1 },
    { name: newer, takenAt: state.now + 60_000, lostFraction },
  ];
  state.now += 120_000;
  rewrite();
  await purge();
  expect(state.snapshots).toEqual([checked, newer]);
  expect(conditions()[0]?.text).toContain(`restore photos ${isAdvised ? newer : checked} `);
  expect(/Newer good versions .* snapshot (\S+)\. After/.exec(conditions()[0]?.text ?? "")?.[1]).toBe(
    isAdvised ? undefined : newer,
  );
  await removeSnapshot(member, target, { name: newer, confirmed: true, force: false }, signal);
  expect(heldSnapshots(state.services, target)).toEqual([checked]);
});

it("advises a manual snapshot from just before an attack that takes two checks, and counts its restore", async () => {
  await begin();
  const takenAt = world.state.now + 60_000;
  world.state.snapshots.push("mine");
  recent = [{ name: "mine", takenAt, lostFraction: 0 }];
  await hours(1, () => rewrite(0, 20));
  recent = [];
  await hours(1, () => rewrite(20));
  expect(conditions()).toMatchObject([{ text: expect.stringContaining("restore photos mine ") }]);
  expect(["mine", "other"].map((name) => intactTimeOf(world.member, photos, name))).toEqual([
    takenAt,
    undefined,
  ]);
});

it("does not advise a manual snapshot that is older than the last check", async () => {
  const good = await begin();
  world.state.snapshots.push("mine");
  recent = [{ name: "mine", takenAt: good - 86_400_000, lostFraction: 0 }];
  await hours(1, () => rewrite());
  expect(conditions()[0]?.text).toContain(`restore photos ${scheduledName(good)} `);
});

it("spares and names the snapshot before an attack that continues a smaller change", async () => {
  const first = scheduledName(await begin());
  await hours(1, () => rewrite(0, 20));
  const newest = scheduledName(world.state.now);
  recent = [{ name: newest, takenAt: world.state.now, lostFraction: 0 }];
  rewrite(20, 50);
  await purge();
  expect(world.state.snapshots).toEqual([first, newest]);
  expect(conditions()[0]?.text).toContain(`may be in the held snapshot ${newest}.`);
  const { now } = world.state;
  recordRestore(world.member, photos, { path: "", takenAt: 0, now });
  expect(conditions()[0]?.text).toMatch(new RegExp(`${newest}.*A restore has brought`));
});

it("marks the backup with the last copy from before the change", () => {
  const source = "share:photos";
  const at = (day: number): string => `2027-01-0${day}T00:00:00Z`;
  const days = [3, 2, 1];
  const snapshots = days.flatMap((day) => [
    {
      id: `backup${day}`,
      host: "own",
      time: day,
      tags: [tags.catalog, tags.run(`${day}`), tags.number(day)],
    },
    { id: `copy${day}`, host: "own", time: day, tags: [] },
  ]);
  const copies = days.map((day) => ({
    source,
    definition: { kind: "share", settings: photos },
    at: at(day),
    snapshot: `copy${day}`,
    listed: { first: day, last: day },
  }));
  const holds = [{ source, before: at(2) }];
  expect([...holdsByBackup({ host: "own", snapshots, copies } as never, holds)]).toEqual([
    ["backup2", holds],
  ]);
});

it("holds the last checked state while the sample fails, reports that, and prunes the rest", async () => {
  const good = await begin();
  isReadable = false;
  rewrite();
  await hours(1);
  expect([conditions(), heldTimes()]).toEqual([[], [good]]);
  await hours(9);
  expect([conditions(), world.state.snapshots.length]).toMatchObject([[{ code: "SHARE_NOT_CHECKED" }], 4]);
  isReadable = true;
  await hours(1);
  expect([conditions(), world.state.snapshots[0]]).toMatchObject([
    [{ code: "SHARE_MASS_CHANGE" }],
    scheduledName(good),
  ]);
});

it("records a change once if the daemon dies before it has stored the new sample", async () => {
  const good = await begin();
  const stored = new Map(world.state.secrets);
  await hours(1, () => rewrite());
  world.state.secrets = stored;
  await hours(1);
  expect(heldTimes()).toEqual([good]);
});

const restoreOf = (path: string) => ({
  [holdKey("job")]: { target: "photos", snapshots: [], inPlace: true, path, member: leader },
});

it.each([
  ["a Time Machine share", 0, { [shareKey("photos")]: { ...photos, timeMachine: true } }],
  ["a share that expects mass changes", 0, { [shareKey("photos")]: { ...photos, expectsMassChanges: true } }],
  ["a new share with the same name", 0, { [shareKey("photos")]: { ...photos, path: `${photos.path}5` } }],
  ["a restored directory", 0, restoreOf("dir")],
  ["a share in which one file is restored", 1, restoreOf("dir/1")],
])("answers new files in %s with %i holds", async (_, holds, entries) => {
  await begin();
  Object.assign(world.state.services, entries);
  await hours(1, () => rewrite());
  expect(heldTimes()).toHaveLength(holds);
});

it("keeps the backup held after the owner has removed the snapshot and the share", async () => {
  const good = await begin();
  await hours(1, () => rewrite());
  await removeSnapshot(
    world.member,
    target,
    { name: scheduledName(good), confirmed: true, force: false },
    signal,
  );
  expect(conditions()[0]?.text).not.toContain("scheduled-");
  expect(conditions()[0]?.text).toContain("backup restore share:photos --as NAME");
  delete world.state.services[shareKey("photos")];
  await hours(1);
  expect([heldTimes(), world.state.secrets.size]).toEqual([[good], 0]);
});

it("does not leave a policy of two minutes to Ceph, which would prune before the hold", async () => {
  await begin("2min");
  expect([world.state.schedules, world.state.snapshots.length]).toEqual([[], 2]);
});

it("pauses Ceph's schedule of minutes while a check is slow, because Ceph would prune before the hold", async () => {
  await begin("3min");
  const isActive = (): boolean => world.state.schedules.some(({ active }) => active);
  const slow = Promise.withResolvers<void>();
  const sample = vi.mocked(runAsAdmin).getMockImplementation() ?? expect.unreachable();
  vi.mocked(runAsAdmin).mockImplementationOnce((...request) => slow.promise.then(() => sample(...request)));
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const run = world.advance(1);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(isActive()).toBe(true);
  await vi.advanceTimersByTimeAsync(30_000);
  await run;
  expect(isActive()).toBe(false);
  slow.resolve();
  await vi.advanceTimersByTimeAsync(1_000);
  await world.advance(1);
  expect(isActive()).toBe(true);
});

it("stops naming a held snapshot that Ceph has removed", async () => {
  await begin();
  await hours(1, () => rewrite());
  world.state.snapshots = [];
  await hours(1);
  expect(conditions()[0]?.text).not.toContain("scheduled-");
});

const fileSystem = { kind: "fs", name: "shares" } as const;

/** Returns the names of the file system's snapshots. */
async function beginWithFileSystem(): Promise<Set<string>> {
  const names = new Set<string>();
  vi.mocked(runFileTask).mockImplementation(async (_node, _source, task) => {
    if (task.action === "create") names.add(task.snapshot);
    if (task.action === "remove") names.delete(task.snapshot);
    return [...names].map((name) => ({ name, seconds: 0 }));
  });
  await setPolicy(world.member, fileSystem, { keep: "3h", confirmed: false }, signal);
  await hours(3);
  return names;
}

it("checks the shares of a file system before a purge of its snapshots", async () => {
  const names = await beginWithFileSystem();
  rewrite();
  await purge(fileSystem);
  expect([...names]).toEqual([scheduledName(world.state.now)]);
});

it("holds the file system's snapshot for a share without a policy", async () => {
  const names = await beginWithFileSystem();
  const good = scheduledName(world.state.now);
  rewrite();
  await hours(5);
  expect([names.has(good), names.size, world.state.schedules]).toMatchObject([true, 4, [{ active: false }]]);
  expect(conditions()[0]?.text).toContain(`/.snap/${good}${photos.path}`);
  releaseHolds(world.member, target, true);
  await hours(1);
  expect(names.has(good)).toBe(false);
});

it("continues while a check hangs, and neither repeats that check nor prunes its share", async () => {
  await begin();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  vi.mocked(runAsAdmin).mockClear().mockReturnValue(Promise.withResolvers().promise);
  let hasContinued = false;
  void hours(2).then(() => {
    hasContinued = true;
  });
  await vi.advanceTimersByTimeAsync(60_000);
  expect([hasContinued, vi.mocked(runAsAdmin).mock.calls.length, world.state.snapshots.length]).toEqual([
    true,
    1,
    4,
  ]);
});
