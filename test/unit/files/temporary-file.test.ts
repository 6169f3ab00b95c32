import { mkdtempDisposable, readdir, readFile, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { withTemporaryFile } from "../../../src/files/temporary-file.ts";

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
