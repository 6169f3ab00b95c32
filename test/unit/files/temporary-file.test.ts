import { cp, mkdir, mkdtempDisposable, readdir, readFile, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { expect, it } from "vitest";
import { removeTemporaryDirectories, withTemporaryFile } from "#files/temporary-file.ts";

it("provides the content to this user only, and deletes it afterwards", async () => {
  await using parent = await mkdtempDisposable(join(tmpdir(), "temporary-file-"));
  const content = Buffer.from([0, 255, 10]);
  const read = await withTemporaryFile(parent.path, content, async (file) => {
    for (const path of [file, dirname(file)]) expect((await stat(path)).mode & 0o077).toBe(0);
    return readFile(file);
  });
  expect([read, await readdir(parent.path)]).toEqual([content, []]);
});

it("creates no file without content, and deletes all files of work that fails", async () => {
  await using parent = await mkdtempDisposable(join(tmpdir(), "temporary-file-"));
  const result = withTemporaryFile(parent.path, null, async (file) => {
    await writeFile(`${file}.txt`, "source");
    return readFile(file);
  });
  await expect(result).rejects.toMatchObject({ code: "ENOENT", syscall: "open" });
  expect(await readdir(parent.path)).toEqual([]);
});

it("deletes the directories that a killed process has left, and nothing else", async () => {
  await using parent = await mkdtempDisposable(join(tmpdir(), "temporary-file-"));
  const run = join(parent.path, "run");
  for (const name of ["key-a1B2c3", "adopt-17", "mounts"]) {
    await mkdir(join(run, name), { recursive: true });
    await writeFile(join(run, name, "file"), "");
  }
  await withTemporaryFile(parent.path, "secret", (file) =>
    cp(dirname(file), join(run, basename(dirname(file))), { recursive: true }),
  );
  await symlink("mounts", join(run, "temporary-link"));
  expect(await removeTemporaryDirectories(run)).toBe(3);
  expect((await readdir(run)).sort()).toEqual(["mounts", "temporary-link"]);
  expect(await readdir(join(run, "mounts"))).toEqual(["file"]);
});
