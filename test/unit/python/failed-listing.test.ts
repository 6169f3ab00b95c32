// test/long/lost-and-found.test.ts lets a real metadata server fail.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";
import { isInstalled } from "#process/is-installed.ts";
import { pythonDirectory } from "#python/task.ts";

it.skipIf(!isInstalled("python3")).each([
  ["nothing", "abc", "abc"],
  ["EIO", "EIO", "EIO"],
  ["EPERM", "EPERM", "EPERM"],
  ["ESTALE", "ENOENT", "ESTALE"],
])("a listing that meets %s gives %s through the binding, and %s in a session", (fault, ...outcomes) => {
  const args = ["-B", join(import.meta.dirname, "failed_listing.py"), fault];
  const env = { PATH: process.env.PATH, PYTHONPATH: pythonDirectory };
  expect(JSON.parse(execFileSync("python3", args, { env, encoding: "utf8" }))).toEqual(outcomes);
});
