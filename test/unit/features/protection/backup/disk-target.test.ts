import { mkdir, mkdtemp, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { readInTurn } from "#ceph/disks/device-reads.ts";
import type { BlockDevice } from "#ceph/disks/inventory.ts";
import type { BackupDisk } from "#features/protection/backup/contract.ts";
import { backupDiskRow } from "#features/protection/backup/disks/disk-choice.ts";
import { needsFormatting } from "#features/protection/backup/disks/disk-consent.ts";
import { contentsOf, mayErase, tagsOf } from "#features/protection/backup/disks/disk-contents.ts";
import { fileSystemIn, withDiskMounted } from "#features/protection/backup/disks/disk-mounts.ts";
import { repositoryBelow } from "#features/protection/backup/disks/disk-repository.ts";
import { isInstalled } from "#process/is-installed.ts";
import { runServer } from "../../../api/running-server.ts";
import { microceph, TestIo } from "../../../cli/run-in-process.ts";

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

  it("prints the disk's ID without asking for a passphrase", async () => {
    await using api = await runServer();
    Object.assign(api.operations, { backupDisks: async ({ path }: { path: string }) => [{ ...disk, path }] });
    const { stderr } = await microceph(api.stateDir, "backup target add usb /dev/sdb --wipe", new TestIo());
    expect(stderr).toMatch(/--disk-id\s+3f9a1c2b/);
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

  it("describes every partition that an erasure would destroy", async () => {
    const disk = await image("sdc", 16, ["sdc1", "sdc2"]);
    const parts = [await image("sdc1", 4), await image("sdc2", 8)];
    for (const { path } of parts) await execa("mkfs.ext4", ["-q", path]);
    const call = { cluster: { document: { view: () => ({ services: {} }) } } };
    const listed = { reasons: [], wipeable: true };
    expect(backupDiskRow(call as never, listed as never, await contentsOf(disk, parts)).contents).toBe(
      "has a file system (ext4), and also has the partition sdc1 (ext4)",
    );
  });

  it("does not probe a disk while another read of it hangs", async () => {
    const disk = await image("hung", 4);
    const hung = Promise.withResolvers<void>();
    await new Promise<void>(
      (begun) =>
        void readInTurn(disk.path, () => {
          begun();
          return hung.promise;
        }),
    );
    const tags = tagsOf(disk);
    await rm(disk.path);
    await execa("mkfs.ext4", ["-q", "-L", "later", disk.path, "4M"]);
    hung.resolve();
    expect((await tags).LABEL).toBe("later");
  });
});

describe("the mount of a backup disk", () => {
  const uuid = "1A2B-3C4D";
  const place = { url: `/mnt/microceph/${uuid}/microceph-backup`, node: "n1" };
  function hostWith(device: string) {
    const mounts = new Map<string, string | null>([[uuid, device]]);
    return {
      mounts,
      list: async () => mounts,
      attach: async () => void mounts.set(uuid, "8:32"),
      unmount: async () => void mounts.delete(uuid),
    };
  }

  it("stops the work on an unplugged disk, and only then replaces the dead mount", async () => {
    const host = hostWith("8:16");
    const use = (): Promise<void> => withDiskMounted(place, async () => undefined, host);
    const work = async (signal: AbortSignal): Promise<void> => {
      host.mounts.set(uuid, null);
      await use().catch(() => undefined);
      expect(host.mounts.get(uuid)).toBeNull();
      await vi.waitUntil(() => signal.aborted, 5000);
      throw new Error("restic was cancelled");
    };
    await expect(withDiskMounted(place, work, host)).rejects.toThrow("the disk was disconnected");
    expect(host.mounts.get(uuid)).toBeNull();
    await use();
    expect(host.mounts.get(uuid)).toBe("8:32");
  });

  it("does not use a mounted disk in place of its clone", async () => {
    const use = (device: string): Promise<string> =>
      withDiskMounted(
        { ...place, device: { device, path: "/dev/sdc" } as BlockDevice },
        async () => "used",
        hostWith("8:16"),
      );
    expect(await use("8:16")).toBe("used");
    await expect(use("8:32")).rejects.toThrow("the same UUID as /dev/sdc");
  });

  it.each([
    ["2026-12-30", false],
    ["20261230", false],
    ["01D9F2A4B6C8E0F1", true],
    ["0b7e6a52-3c1d-4f8e-9a20-5d6c7b8a9f01", true],
  ])("decides whether the daemon owns the mount at /mnt/microceph/%s", (name, isOwned) => {
    expect(fileSystemIn(`/mnt/microceph/${name}/backup`)).toBe(isOwned ? name : null);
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
