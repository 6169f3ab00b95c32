import { mkdtempDisposable, open, readdir, readFile, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { rotateLogs } from "#ceph/daemons/rotate-logs.ts";

it("keeps a large log compressed and as private as it was, while its daemon writes on", async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "logs-"));
  const path = join(folder.path, "audit.log");
  await writeFile(join(folder.path, "small.log"), "one\n");
  await using log = await open(path, "a", 0o600);
  await log.write("one\ntwo\n");
  await rotateLogs(folder.path, 6);
  await log.write("three\n");
  await rotateLogs(folder.path, 6);
  expect((await readdir(folder.path)).sort()).toEqual(["audit.log", "audit.log.old.gz", "small.log"]);
  expect(await readFile(path, "utf8")).toBe("three\n");
  expect(gunzipSync(await readFile(`${path}.old.gz`)).toString()).toBe("one\ntwo\n");
  expect((await stat(`${path}.old.gz`)).mode & 0o777).toBe(0o600);
});

it("makes room where there is none for the archive", async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "logs-"));
  const path = join(folder.path, "audit.log");
  await writeFile(path, "one\ntwo\n");
  await symlink("/dev/full", `${path}.old.gz`);
  await rotateLogs(folder.path, 6);
  expect([await readdir(folder.path), await readFile(path, "utf8")]).toEqual([["audit.log"], ""]);
});
