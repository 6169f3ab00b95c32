import { mkdir, mkdtemp, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { BlockDevice } from "../../../../../src/ceph/disks/inventory.ts";
import type { BackupDisk } from "../../../../../src/features/protection/backup/contract.ts";
import { contentsOf, mayErase } from "../../../../../src/features/protection/backup/disk-contents.ts";
import { repositoryBelow } from "../../../../../src/features/protection/backup/disk-repository.ts";
import { needsFormatting } from "../../../../../src/features/protection/backup/disk-target.ts";
import { isInstalled } from "../../../../../src/process/is-installed.ts";

let base: string;
beforeAll(async () => {
  base = await mkdtemp(join(tmpdir(), "disk-target-"));
});
afterAll(() => rm(base, { recursive: true, force: true }));

describe("the consent to an erasure", () => {
  const disk: BackupDisk = {
    ...{ id: "3f9a1c2b", path: "/dev/sdb", device: "/dev/sdb", model: "", size_bytes: 2 ** 40, type: "usb" },
    ...{ contents: "has a file system (exfat)", mountable: true, erasable: true },
  };
  const confirmed = { wipe: true, disk_id: disk.id };

  it.each([
    ["an empty disk", { contents: null, mountable: false }, { wipe: false }, true],
    ["a disk with files", {}, { wipe: false, disk_id: disk.id }, false],
    ["a disk whose ID is confirmed", {}, confirmed, true],
  ])("decides whether to format %s", (_, state, request, formats) => {
    expect(needsFormatting({ ...disk, ...state }, request)).toBe(formats);
  });

  it.each([
    ["--wipe alone", {}, { wipe: true }, "DATA_LOSS_UNCONFIRMED"],
    ["the ID of another disk", { id: "00000000" }, confirmed, "DATA_LOSS_UNCONFIRMED"],
    [
      "unknown contents without --wipe",
      { mountable: false },
      { ...confirmed, wipe: false },
      "DATA_LOSS_UNCONFIRMED",
    ],
    ["the disk of a target", { erasable: false }, confirmed, "DISK_IN_USE"],
  ])("refuses %s", (_, state, request, code) => {
    expect(() => needsFormatting({ ...disk, ...state }, request)).toThrow(expect.objectContaining({ code }));
  });

  it.each([
    ["a half-erased disk", {}, true, true],
    ["a disk that changed before the job began", {}, false, false],
    ["a disk that was connected again", { connection: "boot 8" }, true, false],
    ["a disk with a new file system", { signatures: ["ext4 new"] }, true, false],
  ])("decides whether a job may erase %s", (_, state, hasBegun, isAllowed) => {
    const permitted = { id: "a", signatures: ["gpt 1", "exfat 2"], connection: "boot 7" };
    expect(mayErase(permitted, { ...permitted, id: "b", signatures: ["gpt 1"], ...state }, hasBegun)).toBe(
      isAllowed,
    );
  });

  it("does not continue an erasure if the kernel cannot tell whether the disk was swapped", () => {
    const permitted = { id: "a", signatures: [], connection: null };
    expect(mayErase(permitted, { ...permitted, id: "b" }, true)).toBe(false);
  });
});

describe.skipIf(!isInstalled("mkfs.ext4") || !isInstalled("blkid"))("the contents of a disk", () => {
  async function image(name: string, mebibytes: number, partitions: string[] = []): Promise<BlockDevice> {
    const [path, bytes] = [join(base, name), mebibytes * 2 ** 20];
    await writeFile(path, "");
    await truncate(path, bytes);
    return {
      name,
      path,
      stablePath: "/dev/disk/by-id/usb-Dock",
      bytes,
      partitions,
    } as unknown as BlockDevice;
  }

  it("gives another ID to another disk in the same enclosure, and to a disk that was mounted since", async () => {
    const [first, second] = [await image("first", 4), await image("second", 4)];
    for (const { path } of [first, second]) await execa("mkfs.ext4", ["-q", "-L", "My Book", path]);
    const { id, fileSystem } = await contentsOf(first, []);
    expect(fileSystem).toMatchObject({ type: "ext4", label: "My Book" });
    expect((await contentsOf(first, [])).id).toBe(id);
    expect((await contentsOf(second, [])).id).not.toBe(id);
    await execa("tune2fs", ["-C", "1", first.path]);
    expect((await contentsOf(first, [])).id).not.toBe(id);
  });

  it("does not take a small boot partition for the disk's file system", async () => {
    const disk = await image("sdb", 16, ["sdb1", "sdb2"]);
    const [boot, data] = [await image("sdb1", 4), await image("sdb2", 8)];
    await execa("mkfs.ext4", ["-q", boot.path]);
    expect((await contentsOf(disk, [boot, data])).fileSystem).toBeNull();
    await execa("mkfs.ext4", ["-q", data.path]);
    expect((await contentsOf(disk, [boot, data])).fileSystem?.device).toBe(data);
  });
});

it("finds the repository on a disk that the owner has mounted by hand before", async () => {
  const point = join(base, "mounted");
  const create = async (name: string): Promise<void> => {
    for (const part of ["config", "keys", "data"]) await mkdir(join(point, name, part), { recursive: true });
  };
  await mkdir(join(point, "photos/data"), { recursive: true });
  expect(await repositoryBelow(point)).toBe(join(point, "microceph-backup"));
  await create("backup");
  expect(await repositoryBelow(point)).toBe(join(point, "backup"));
  await create("laptop");
  await expect(repositoryBelow(point)).rejects.toThrow("several repositories");
  await create("microceph-backup");
  expect(await repositoryBelow(point)).toBe(join(point, "microceph-backup"));
});
