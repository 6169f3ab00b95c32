import { mkdtemp, readdir, readFile, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { writeNew } from "#features/protection/state-backup/backup.ts";

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "write-new-"));
});
afterEach(() => rm(folder, { recursive: true }));

const contentOf = (letter: string): Buffer => Buffer.alloc(2_000_000, letter);
const holds = async (name: string, letter: string): Promise<boolean> =>
  (await readFile(join(folder, name))).equals(contentOf(letter));

it("writes backups into one folder at once, each whole and for its owner alone", async () => {
  const names = ["a", "b", "c"];
  await Promise.all(names.map((name) => writeNew(join(folder, name), contentOf(name))));
  expect((await readdir(folder)).sort()).toEqual(names);
  for (const name of names) {
    expect(await holds(name, name)).toBe(true);
    expect((await stat(join(folder, name))).mode & 0o777).toBe(0o600);
  }
});

it("keeps the one that came first of two with one name, and refuses the other", async () => {
  const letters = ["a", "b"];
  const ends = await Promise.allSettled(
    letters.map((letter) => writeNew(join(folder, "same"), contentOf(letter))),
  );
  expect(ends.filter(({ status }) => status === "rejected")).toMatchObject([
    { reason: { code: "BACKUP_REFUSED" } },
  ]);
  expect(await holds("same", letters[ends.findIndex(({ status }) => status === "fulfilled")] ?? "")).toBe(
    true,
  );
  expect(await readdir(folder)).toEqual(["same"]);
});
