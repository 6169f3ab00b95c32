import { afterEach, expect, it, vi } from "vitest";
import { z } from "zod";
import * as adminTask from "#ceph/command/admin-task.ts";
import { keepRecycleBins } from "#features/access/shares/recycle-bins.ts";
import { binSizeEntry } from "#features/storage/capacity/recycled-space.ts";
import { cluster, signal } from "#test/support/snapshot-cluster.ts";
import { sampleShare, servicesWith } from "./samples.ts";

afterEach(() => void vi.restoreAllMocks());

const request = z.object({
  fs: z.string(),
  roots: z.array(z.string()),
  before: z.record(z.string(), z.number()),
});

/** The first share is in a file system of its own. */
function office(count: number) {
  const { state, member } = cluster();
  const shares = Array.from({ length: count }, (_, at) =>
    sampleShare({ name: `share${at}`, fs: at === 0 ? "archive" : "shares", recycleSeconds: 7 * 86_400 }),
  );
  state.services = { ...servicesWith(...shares) };
  const model = { broken: "", postponed: [] as string[] };
  const task = vi.spyOn(adminTask, "runAsAdmin").mockImplementation(async (_, one) => {
    const { fs, roots } = request.parse(one.request);
    if (fs === model.broken) throw new Error("no metadata server");
    one.onProgress?.(Object.fromEntries(roots.map((root) => [root, 5])));
    return { postponed: model.postponed, failures: {} };
  });
  const reconciler = keepRecycleBins(member);
  /** For each task, how many bins it measures and how many it expires. */
  const after = async (minutes: number): Promise<number[][]> => {
    state.now += minutes * 60_000;
    task.mockClear();
    await reconciler.run(signal);
    const requests = task.mock.calls.map(([, one]) => request.parse(one.request));
    return requests.map(({ roots, before }) => [roots.length, Object.keys(before).length]);
  };
  return { state, shares, model, after };
}

it("measures and expires 360 bins with one task for each file system", async () => {
  const { state, after } = office(360);
  expect(await after(0)).toEqual([
    [1, 1],
    [359, 359],
  ]);
  expect(binSizeEntry.all(state.services).size).toBe(360);
  expect(await after(29)).toEqual([]);
  expect(await after(1)).toEqual([
    [1, 0],
    [359, 0],
  ]);
  expect(await after(17 * 60)).toEqual([
    [1, 1],
    [359, 359],
  ]);
});

it("checks the other file systems after one has failed", async () => {
  const { state, model, after } = office(3);
  model.broken = "archive";
  await after(0);
  expect([...binSizeEntry.all(state.services).keys()]).toEqual(["share1", "share2"]);
});

it("continues with the bins that a long expiry has postponed", async () => {
  const { shares, model, after } = office(3);
  model.postponed = [shares[2]?.path ?? ""];
  await after(0);
  expect(await after(1)).toEqual([[1, 1]]);
});
