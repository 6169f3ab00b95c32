import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { sharedDiskReason } from "#features/protection/backup/disks/backup-disk.ts";

let sys: string;

/** The system is in a logical volume, in LUKS, on the second partition of sda. */
const devices: readonly { path: string; number: string; on?: string }[] = [
  { path: "sda/sda2", number: "8:2" },
  { path: "sda/sda3", number: "8:3" },
  { path: "sdb/sdb1", number: "8:17" },
  { path: "dm-0", number: "252:0", on: "sda/sda2" },
  { path: "dm-1", number: "252:1", on: "dm-0" },
  { path: "dm-2", number: "252:2", on: "dm-0" },
  { path: "dm-3", number: "252:3", on: "sdb/sdb1" },
];

beforeAll(async () => {
  sys = await mkdtemp(join(tmpdir(), "backup-disk-"));
  for (const { path, number, on } of devices) {
    await mkdir(join(sys, path, "slaves"), { recursive: true });
    await symlink(path, join(sys, number));
    if (on === undefined) await writeFile(join(sys, path, "partition"), "1\n");
    else await symlink(join(sys, on), join(sys, path, "slaves/lower"));
  }
});
afterAll(() => rm(sys, { recursive: true, force: true }));

it.each([
  ["another partition of the system disk", "8:3", true],
  ["another logical volume of the system disk", "252:2", true],
  ["a partition of another disk", "8:17", false],
  ["an encrypted volume on another disk", "252:3", false],
  ["a network share", "0:42", false],
])("judges %s", async (_, number, isRefused) => {
  const mountinfo = `1 0 252:1 / / rw - ext4 root rw\n2 1 ${number} / /mnt/usb rw - ext4 other rw`;
  expect(await sharedDiskReason(mountinfo, "/mnt/usb/backup", "/var/lib/microceph", sys)).toEqual(
    isRefused ? expect.stringContaining("on the system disk /dev/sda,") : null,
  );
});
