import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { isInstalled } from "#process/is-installed.ts";
import { pythonDirectory } from "#python/task.ts";

it.skipIf(!isInstalled("python3")).each([
  ["/new/photo", false],
  ["/old/photo", true],
])("finds a file whose folder is moved, and renames it when it is listed as %s", (listed, walkedAgain) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "lost-files-"));
  mkdirSync(join(directory.path, "old"));
  writeFileSync(join(directory.path, "old/photo"), "");
  const args = ["-B", join(import.meta.dirname, "lost_files_walk.py"), directory.path, listed];
  const env = { PATH: process.env.PATH, PYTHONPATH: pythonDirectory };
  expect(JSON.parse(execFileSync("python3", args, { env, encoding: "utf8" }))).toEqual({
    found: ["/new/photo"],
    walkedAgain,
    names: ["photo.microceph-damaged"],
  });
});
