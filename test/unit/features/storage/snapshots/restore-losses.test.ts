// Which recorded losses a restore reports.
import { once } from "node:events";
import { beforeEach, expect, it, vi } from "vitest";
import * as fileTask from "#features/storage/snapshots/file-task.ts";
import { lossEntry, type RecordedLoss } from "#features/storage/snapshots/lost-data.ts";
import { runRestore } from "#features/storage/snapshots/restoring/restore-job.ts";
import { hasLostData } from "#features/storage/snapshots/restoring/restore-losses.ts";
import { restoredText } from "#features/storage/snapshots/snapshot-text.ts";
import * as identities from "#features/storage/snapshots/storage-identity.ts";
import { cluster, signal } from "#test/support/snapshot-cluster.ts";

const takenAt = 1_000_000;
const loss: RecordedLoss = {
  ...{ id: "one", at: takenAt + 1, isOpen: true, isLive: true, source: "share:photos", path: "dir/a" },
  objects: [{ name: "10000000001.00000000", group: "2.1f" }],
};
const plan = {
  ...{ target: "photos", snapshot: "old", path: "dir", mode: { to: "copy" } },
  ...{ bytes: null, isMeasured: true, plannedAt: 0 },
};
const copied = { files: 1, deleted: 0, skipped: [], skippedCount: 0, damaged: ["dir/a"] };
let member: ReturnType<typeof cluster>["member"];
let stage: (lost: readonly string[] | undefined, signal: AbortSignal) => Promise<unknown>;
let actions: string[];
let memory: Parameters<typeof runRestore>[2]["memory"];

const record = (changes: Partial<RecordedLoss> = {}): void =>
  lossEntry.put(member.document, { ...loss, ...changes }, loss.id);

function restore(): ReturnType<typeof runRestore> {
  const remember = (stored: typeof memory): void => {
    memory = stored;
  };
  return runRestore(member, plan, { id: "job", signal, memory, remember, report() {} }, async () => ({}));
}

beforeEach(() => {
  [{ member }, actions, memory, stage] = [cluster(), [], null, async () => copied];
  vi.spyOn(fileTask, "runFileTask").mockImplementation(async (_node, _source, { action, lost }, options) => {
    if (action === "snapshots") return [{ name: "old", seconds: takenAt / 1000 }];
    actions.push(action);
    return action === "stage" ? stage(lost, options.signal) : {};
  });
  return () => vi.restoreAllMocks();
});

it.each([
  ["a later loss", {}, 1],
  ["an earlier loss that was accepted", { at: 0, isOpen: false }, 1],
  ["a later loss in snapshots only", { isLive: false }, 1],
  ["an earlier loss in snapshots only", { at: 0, isLive: false }, 0],
  ["a loss in another file system", { objects: [{ name: "10000000001.00000000", group: "21.2" }] }, 0],
  ["the loss of an image", { source: "image:vms/disk" }, 0],
])("after %s (%j), a restore of files avoids %i objects", async (_, changes, count) => {
  record(changes);
  stage = async (lost) => ({ ...copied, files: lost?.length });
  expect((await restore()).files).toBe(count);
});

it.each([
  ["hangs", (stop: AbortSignal) => once(stop, "abort").then(() => Promise.reject(new Error("killed")))],
  ["finishes", async () => copied],
])("publishes no copy that %s while data is given up", async (_, copy) => {
  stage = (_, stop) => {
    record();
    return copy(stop);
  };
  await expect(restore()).rejects.toThrow("given up as lost");
  expect(actions).toEqual(["stage", "discard"]);
});

it("still names the files that it has left out when it resumes after the copy", async () => {
  await restore();
  expect(restoredText(await restore())).toContain("dir/a was left out");
  expect(actions).toEqual(["stage", "publish", "publish"]);
});

it.each([
  ["renamed", "aa", true],
  ["disk", "bb", false],
])("judges the image %s by its ID %s", async (name, image, expected) => {
  vi.spyOn(identities, "identify").mockResolvedValue({ pool: 3, image });
  const target = { kind: "image", pool: "vms", name } as const;
  const losses = [{ ...loss, source: "image:vms/disk", sourceId: "aa" }];
  expect(await hasLostData(member.deps.cephNode, { ...target, target }, losses, signal)).toBe(expected);
});
