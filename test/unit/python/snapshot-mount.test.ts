// The mount through which restic reads a snapshot, on the real kernel. An invented tree stands in for libcephfs.
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { pythonDirectory } from "#python/task.ts";

const canMount = existsSync("/dev/fuse") && spawnSync("unshare", ["--mount", "true"]).status === 0;
const walk = ["--mount", "/usr/bin/python3", "-B", join(import.meta.dirname, "snapshot_walk.py")];
const env = { PATH: process.env.PATH, PYTHONPATH: pythonDirectory };

it.skipIf(!canMount)(
  "ends without an error after SIGTERM, which replaces the unmount of a busy mount",
  () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), "snapshot-mount-"));
    const ending = spawnSync("unshare", [...walk, directory.path, "stop"], { env, encoding: "utf8" });
    expect(ending).toMatchObject({ status: 0, stderr: "" });
  },
);

it.skipIf(!canMount)("costs no lookup for a file, forgets what a walk has left, and passes errors on", () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "snapshot-mount-"));
  const result = JSON.parse(execFileSync("unshare", [...walk, directory.path], { env, encoding: "utf8" }));
  // The inode number is that of ceph-fuse, so that restic does not read every file again after an upgrade.
  expect(result).toMatchObject({ files: 4000, shown: [2 ** 49 + 7, 1000, 2000, 3000], error: 108 });
  expect(result.lookups).toBeLessThan(200);
  expect(result.nodes).toBeLessThanOrEqual(400);
});
