// A restore in place that fits only after the changed files and the later snapshots are deleted.

import { beforeEach, expect, it, vi } from "vitest";
import { massChangeEntry } from "#features/storage/share-volumes/change-holds.ts";
import { restoreConditions } from "#features/storage/snapshots/conditions.ts";
import * as fileTask from "#features/storage/snapshots/file-task.ts";
import { allHolds } from "#features/storage/snapshots/holds.ts";
import * as changeCheck from "#features/storage/snapshots/mass-changes/change-check.ts";
import { isSpared } from "#features/storage/snapshots/purge-plan.ts";
import * as files from "#features/storage/snapshots/restoring/restore-files.ts";
import { runRestore } from "#features/storage/snapshots/restoring/restore-job.ts";
import type { RestorePlan } from "#features/storage/snapshots/restoring/restore-plan.ts";
import { holdKey, shareKey } from "#test/support/entry-keys.ts";
import { cluster, photos, signal } from "#test/support/snapshot-cluster.ts";

type Tools = Parameters<typeof runRestore>[2];

const existing = ["older", "good", "mine", "held", "backup-1", "scheduled-1"];
/** It spares nothing. */
const until = Number.MAX_SAFE_INTEGER;
let world: ReturnType<typeof cluster>;
let changed: { folder: string; files: number; bytes: number }[];
let free: number;
let memory: Tools["memory"];

function restore(discard?: RestorePlan["discard"]): Promise<unknown> {
  const plan = { target: "share:photos", snapshot: "good", path: "", deletes: true, bytes: null };
  const remember: Tools["remember"] = (stored) => {
    memory = stored;
  };
  return runRestore(
    world.member,
    { ...plan, mode: { safety: "safe" }, discard, plannedAt: world.state.now },
    { id: "job", signal, memory, remember, report: () => undefined },
    async () => ({ data: free }),
  );
}

beforeEach(() => {
  [world, free, memory] = [cluster(), 10, null];
  changed = [
    { folder: "Letters", files: 2, bytes: 5 },
    { folder: "My photos", files: 9, bytes: 100 },
  ];
  const { state, member } = world;
  state.snapshots = [...existing];
  state.services[shareKey("photos")] = { ...photos, smb: false };
  const hold = { share: "photos", path: photos.path, before: photos.createdAt, snapshot: "held" };
  massChangeEntry.put(member.document, { ...hold, isHeld: true, isShareWide: true, losses: [] }, "second");
  vi.spyOn(changeCheck, "checkForMassChange").mockResolvedValue();
  vi.spyOn(files, "restoreFilesInPlace").mockResolvedValue({ files: 9, skipped: [], skipped_count: 0 });
  vi.spyOn(fileTask, "runFileTask").mockImplementation(async (_node, _source, task) => {
    if (task.action === "snapshots") return state.snapshots.map((name, seconds) => ({ name, seconds }));
    if (task.action === "measure")
      return {
        shortage: free < 100 ? { limit: "pool", pool: "data", free, needed: 100 } : null,
        extra: 0,
        changed,
      };
    free += 100;
    state.snapshots.push("scheduled-2");
    return {};
  });
  return () => vi.restoreAllMocks();
});

it.each([
  undefined,
  { folders: ["My photos"], isConfirmed: false, until },
  { folders: ["My photos"], isConfirmed: true },
  { folders: ["Letters"], isConfirmed: true, until },
])("lists what would go, and deletes nothing, with the consent %j", async (discard) => {
  await expect(restore(discard)).rejects.toMatchObject({
    code: "DATA_LOSS_UNCONFIRMED",
    data: { until: new Date(world.state.now).toISOString() },
    message: expect.stringContaining(
      'for good: 9 files (100 B) in "My photos" and 2 snapshots of share:photos (1 scheduled, mine).',
    ),
    hint: expect.stringContaining(
      `good --in-place --delete --until ${new Date(world.state.now).toISOString()} --discard 'My photos' --yes-i-really-mean-it`,
    ),
  });
  expect([world.state.snapshots, free]).toEqual([existing, 10]);
});

const confirmed = { folders: ["My photos"], isConfirmed: true, until };

it("deletes the later snapshots, except those that are held or in use", async () => {
  await restore(confirmed);
  expect(world.state.snapshots).toEqual(["older", "good", "held", "backup-1", "safe"]);
});

it.each([
  ["the restore would still not fit", () => changed.pop()],
  ["Ceph could not free the space", () => Object.assign(world.state, { groupState: "active+degraded" })],
  ...["backfill_wait", "backfilling", "backfill_wait+backfill_toofull"].map(
    (step): [string, () => unknown] => [
      `data is moving (${step})`,
      () => Object.assign(world.state, { groupState: `active+remapped+${step}` }),
    ],
  ),
])("deletes nothing and names the disk to add if %s", async (_, prepare) => {
  prepare();
  await expect(restore(confirmed)).rejects.toMatchObject({
    hint: expect.stringContaining("add one disk of at least"),
  });
  expect([world.state.snapshots, free]).toEqual([existing, 10]);
});

it("continues after a crash, although the deleted files no longer count and are not freed yet", async () => {
  changed = [];
  memory = { aliveAt: world.state.now, isPassed: false, isMakingRoom: true };
  const hold = {
    target: "share:photos",
    snapshots: ["good", "safe"],
    inPlace: true,
    member: world.member.self,
  };
  world.state.services[holdKey("job")] = hold;
  await expect(restore(confirmed)).resolves.toMatchObject({ files: 9 });
});

it("keeps the snapshots and files that are newer than the list", async () => {
  await restore({ ...confirmed, until: 1500 });
  expect(world.state.snapshots).toContain("mine");
  expect(vi.mocked(fileTask.runFileTask).mock.calls.map(([, , task]) => task)).toContainEqual(
    expect.objectContaining({ action: "delete_changed", room: expect.objectContaining({ until: 1.5 }) }),
  );
});

it("checks for a mass change before it deletes a snapshot, and before its own hold can hide one", async () => {
  vi.mocked(changeCheck.checkForMassChange).mockImplementationOnce(async () => {
    if (allHolds(world.member).length > 0) return;
    const hold = { share: "photos", path: photos.path, before: photos.createdAt, snapshot: "scheduled-1" };
    massChangeEntry.put(
      world.member.document,
      { ...hold, isHeld: true, isShareWide: true, losses: [] },
      "new",
    );
  });
  await restore(confirmed);
  expect(world.state.snapshots).toContain("scheduled-1");
});

it("keeps its snapshot and becomes an incident if it stops after deleting", async () => {
  vi.spyOn(files, "measureFiles").mockResolvedValue({
    shortage: { limit: "pool", pool: "data", free, needed: 100 },
    extra: 0,
    changed,
  });
  await expect(restore(confirmed)).rejects.toThrow("has begun to delete");
  expect(isSpared(world.member, { kind: "share", name: "photos" }, "good")).toBe(true);
  const conditions = restoreConditions(world.member);
  expect(conditions).toMatchObject([{ code: "RESTORE_INCOMPLETE" }]);
  expect(JSON.stringify(conditions)).not.toContain("undo");
});
