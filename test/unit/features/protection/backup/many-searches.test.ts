import { afterEach, describe, expect, it, vi } from "vitest";
import * as adminTask from "#ceph/command/admin-task.ts";
import * as checks from "#features/access/shares/checks.ts";
import { versionsText } from "#features/protection/backup/finding/find-command.ts";
import { searchJob } from "#features/protection/backup/finding/search-job.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import * as storedShares from "#features/storage/share-volumes/stored-shares.ts";
import * as runtime from "#node/runtime-of.ts";
import { isInstalled } from "#process/is-installed.ts";
import type { PythonTask } from "#python/task.ts";
import { twoDisks } from "./two-disks.ts";

/** @param search stands for the task, and gets the names of its shares */
async function office(
  fileSystems: readonly string[],
  search: (names: string[], task: PythonTask) => unknown,
) {
  const { work } = await twoDisks();
  const shares = fileSystems.map((fs, at) => ({ name: `s${at}`, fs, path: `/s${at}/files`, users: [] }));
  vi.spyOn(storedShares, "sharesOf").mockReturnValue(shares as unknown as Share[]);
  vi.spyOn(checks, "allKeptFiles").mockResolvedValue([]);
  vi.spyOn(runtime, "pathsOf").mockReturnValue({} as never);
  const tasks = vi.spyOn(adminTask, "runAsAdmin").mockImplementation(async (_, task) => {
    const { sources = [] } = task.request as { sources?: { root: string }[] };
    return search(
      sources.map(({ root }) => root.slice(1)),
      task,
    );
  });
  const find = (tools: object = {}) =>
    searchJob.run(work.daemon, { text: "a" }, { ...work, memory: null, remember() {}, ...tools });
  return { tasks, find };
}

const found = { versions: [{ path: "a", bytes: 1, seconds: 0 }], failure: null };

afterEach(() => void vi.restoreAllMocks());

describe.skipIf(!isInstalled("restic"))("a search of many shares", () => {
  it("needs one task for each file system", async () => {
    const fileSystems = Array.from({ length: 60 }, (_, at) => `fs${at % 2}`);
    const { tasks, find } = await office(fileSystems, (names, task) => {
      for (const _ of names) task.onProgress?.(found);
    });
    const { versions, unsearched } = await find();
    expect([new Set(versions.map(({ source }) => source)).size, unsearched]).toEqual([60, []]);
    expect(tasks).toHaveBeenCalledTimes(2);
  });

  it("includes removed shares, under their name or else their ID, and prints a command for each version", async () => {
    const path = "MicroCeph Recycle Bin/Zoë A.jpg";
    const { find } = await office(["a"], (names, task) => {
      for (const _ of names) task.onProgress?.({ ...found, versions: [{ path, bytes: 1, seconds: 0 }] });
    });
    vi.mocked(checks.allKeptFiles).mockResolvedValue([
      { id: "family-photos.1f", fs: "a", name: "Family Photos" },
      { id: "old-photos.2e", fs: "b", name: null },
    ]);
    expect(versionsText(await find()).match(/microceph .*/g)).toEqual([
      "microceph share create 'Family Photos' --fs a --user USER",
      "microceph share create old-photos.2e --fs b --user USER",
      `microceph share undelete s0 '${path}'`,
    ]);
    vi.mocked(checks.allKeptFiles).mockRejectedValue(new Error("no manager"));
    expect((await find()).unsearched).toEqual([
      "The files of removed shares could not be searched: no manager",
    ]);
  });

  it("names the site of a mirrored copy, and advises no failover", async () => {
    const { find } = await office([], (_, task) => task.onProgress?.(found));
    const copy = { id: "buro.1f", fs: "a", name: "Büro Daten", mirroredFrom: "home" };
    vi.mocked(checks.allKeptFiles).mockResolvedValue([copy]);
    expect(versionsText(await find())).toMatch(
      /^share:Büro Daten\/a .*\n {2}In a share that is mirrored from home. Look for it at home\n\n$/,
    );
  });

  it("names what cannot be read, crashes the task or cannot be mounted, and searches the rest", async () => {
    const { find } = await office(["a", "a", "a", "down"], (names, task) => {
      if (names.includes("s3")) throw new Error("no mount");
      task.onProgress?.({ message_type: "mounted" });
      for (const name of names) {
        if (name === "s0") throw new Error("crashed");
        task.onProgress?.(name === "s1" ? { versions: [], failure: "damaged" } : found);
      }
    });
    const { versions, unsearched } = await find();
    expect(versions.map(({ source }) => source)).toEqual(["share:s2"]);
    expect(unsearched.join()).toMatch(/s0 .*: crashed,.*s1 .*: damaged,.*s3 .*: no mount$/);
  });
});

it.skipIf(!isInstalled("restic"))(
  "runs two of twelve searches at once, and the others say that they wait and can be cancelled",
  async () => {
    const release = Promise.withResolvers<void>();
    const { tasks, find } = await office(["a"], () => release.promise.then(() => []));
    const steps: string[] = [];
    let isCancelled = false;
    const searches = Array.from({ length: 12 }, (_, at) =>
      find({
        report: (_: number, step: string) => (steps[at] = step),
        isCancelled: () => at === 2 && isCancelled,
      }),
    );
    await vi.waitUntil(() => steps[11]);
    expect(tasks).toHaveBeenCalledTimes(2);
    expect(steps[2]).toBe("waiting, because 2 other searches were started earlier");
    isCancelled = true;
    await expect(searches[2]).rejects.toMatchObject({ code: "CANCELLED" });
    expect(tasks).toHaveBeenCalledTimes(2);
    release.resolve();
    await Promise.all(searches.toSpliced(2, 1));
    expect(tasks).toHaveBeenCalledTimes(11);
  },
);
