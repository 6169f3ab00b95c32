import { execFileSync } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { contentOf } from "#ceph/disks/pristine.ts";

it.each([
  ["microceph-backup", "backup", "a file system for backups, which may be the only copy of a cluster's data"],
  ["holiday", "other", "an ext2, ext3 or ext4 file system"],
])("describes an ext4 file system with the label %s", async (label, kind, text) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "signature-"));
  const image = join(directory.path, "disk");
  execFileSync("/sbin/mkfs.ext4", ["-q", "-L", label, image, "8M"]);
  expect(await contentOf(image, 8 * 2 ** 20)).toEqual({ kind, text });
});
