// What a restore in place does when its job runs again, or meets another restore.

import { beforeEach, describe, expect, it, vi } from "vitest";
import { restoreConditions } from "#features/storage/snapshots/conditions.ts";
import { refuseSecondRestore } from "#features/storage/snapshots/holds.ts";
import * as changeCheck from "#features/storage/snapshots/mass-changes/change-check.ts";
import * as files from "#features/storage/snapshots/restoring/restore-files.ts";
import { runRestore } from "#features/storage/snapshots/restoring/restore-job.ts";
import type { Shortage } from "#features/storage/snapshots/restoring/restore-space.ts";
import { removeSnapshot } from "#features/storage/snapshots/snapshots.ts";
import * as stores from "#features/storage/snapshots/store.ts";
import type { Json } from "#ids/json.ts";
import { holdKey } from "#test/support/entry-keys.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { sampleShare, servicesWith } from "../../access/shares/samples.ts";

beforeEach(() => {
  vi.spyOn(changeCheck, "checkForMassChange").mockResolvedValue();
  return () => vi.restoreAllMocks();
});

const self = "12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN";
const other = "12D3KooWGzh6yQvQ3ujnDnKfXyT5uwbW8TDhJNkzKDFvQJqkV5Ab";
const target = { kind: "image", pool: "vms", name: "disk" } as const;
const plan = {
  target: "image:vms/disk",
  snapshot: "old",
  path: "",
  mode: { safety: "safe" },
  bytes: null,
  isMeasured: true,
  plannedAt: 0,
};
const holdOf = (member: string): Json => ({
  target: plan.target,
  snapshots: ["old", "safe"],
  inPlace: true,
  member,
});

/** The member has no Ceph, so a restore that went ahead would fail with another error. */
function memberWith(services: Record<string, Json>, now = 0, presence: "alive" | "failed" = "alive") {
  return partialMember({
    self,
    isMember: () => true,
    presence: { stateOf: () => presence },
    deps: { now: () => now },
    document: {
      view: () => ({ services }),
      setService: (key, value) => {
        if (value === null) delete services[key];
        else services[key] = value;
      },
    },
  });
}

const tools = {
  id: "job",
  signal: new AbortController().signal,
  memory: { aliveAt: 0, isPassed: true },
  remember: () => undefined,
  report: () => undefined,
};

const unknownSpace = async () => ({});

describe("an interrupted rollback of an image", () => {
  it("does not continue a day later, and becomes an incident", async () => {
    const cluster = memberWith({ [holdKey("job")]: holdOf(self) }, 86_400_000);
    expect(restoreConditions(cluster)).toEqual([]);
    await expect(runRestore(cluster, plan, tools, unknownSpace)).rejects.toThrow(
      /was interrupted.*snapshot safe/,
    );
    expect(restoreConditions(cluster)).toMatchObject([{ code: "RESTORE_INCOMPLETE" }]);
    expect(() => refuseSecondRestore(cluster, target)).not.toThrow();
  });

  it("does not continue after the user has dealt with it on another member", async () => {
    const cluster = memberWith({}, 1000);
    await expect(runRestore(cluster, plan, tools, unknownSpace)).rejects.toThrow("was interrupted");
    expect(restoreConditions(cluster)).toEqual([]);
  });
});

it("refuses a second restore in place only while the first one's member is online", () => {
  const services = { [holdKey("theirs")]: holdOf(other) };
  expect(() => refuseSecondRestore(memberWith(services), target)).toThrow("already being restored");
  const afterFailure = memberWith(services, 0, "failed");
  expect(() => refuseSecondRestore(afterFailure, target)).not.toThrow();
  expect(restoreConditions(afterFailure)).toMatchObject([
    { text: expect.stringContaining("the image vms/disk") },
  ]);
});

it.each([
  [{}, "note.txt", 1],
  [{ path: "" }, "note.txt", 1],
  [{ path: "album2" }, "album", 1],
  [{ path: "album" }, "album", 0],
  [{ path: "album/a" }, "album", 0],
  [{}, "", 0],
])("after an interrupted restore of %j, restoring %j leaves %i incidents", async (scope, path, count) => {
  const stopped = { target: "photos", snapshots: ["old", "safe"], inPlace: true, member: other, ...scope };
  const services = { ...servicesWith(sampleShare({ smb: false })), [holdKey("theirs")]: stopped };
  const cluster = memberWith(services, 0, "failed");
  vi.spyOn(files, "restoreFilesInPlace").mockResolvedValue({ files: 1, skipped: [], skipped_count: 0 });
  vi.spyOn(stores, "snapshotStore").mockReturnValue({
    names: async () => ["safe"],
    list: vi.fn(),
    create: vi.fn(),
    remove: vi.fn(),
  });
  const writes = vi.spyOn(cluster.document, "setService");
  await runRestore(cluster, { ...plan, target: "photos", path }, { ...tools, memory: null }, unknownSpace);
  expect(restoreConditions(cluster)).toHaveLength(count);
  expect(writes).toHaveBeenCalledWith(holdKey("job"), expect.objectContaining({ path }));
  const removal = { name: "safe", confirmed: true, force: false };
  await removeSnapshot(cluster, { kind: "share", name: "photos" }, removal, tools.signal);
  expect(restoreConditions(cluster)).toEqual([]);
});

describe("a restore of a share in place", () => {
  const sharePlan = { ...plan, target: "photos", isMeasured: false };
  const fresh = { ...tools, memory: null };

  function prepare(shortage: Shortage | null) {
    const create = vi.fn();
    vi.spyOn(stores, "snapshotStore").mockReturnValue({
      names: vi.fn(),
      list: vi.fn(),
      create,
      remove: vi.fn(),
    });
    vi.spyOn(files, "measureFiles").mockResolvedValue({ shortage, extra: 0 });
    vi.spyOn(files, "restoreFilesInPlace").mockRejectedValue(new Error("Disk quota exceeded"));
    return { create, cluster: memberWith({ ...servicesWith(sampleShare({ smb: false })) }) };
  }

  it("is refused before the safety snapshot if the job finds that it does not fit", async () => {
    const { cluster, create } = prepare({ limit: "quota", directory: ".", quota: 30, used: 20, needed: 20 });
    await expect(runRestore(cluster, sharePlan, fresh, unknownSpace)).rejects.toMatchObject({
      code: "RESTORE_REFUSED",
    });
    expect(create).not.toHaveBeenCalled();
    expect(restoreConditions(cluster)).toEqual([]);
  });

  it("becomes an incident if it stops halfway", async () => {
    const { cluster } = prepare(null);
    await expect(runRestore(cluster, sharePlan, fresh, unknownSpace)).rejects.toThrow("partly restored");
    expect(restoreConditions(cluster)).toMatchObject([{ code: "RESTORE_INCOMPLETE" }]);
  });
});
