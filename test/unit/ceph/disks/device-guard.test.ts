import { readFileSync } from "node:fs";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { DeviceGuard } from "#ceph/disks/device-guard.ts";
import type { DeviceOwner } from "#ceph/disks/device-owners.ts";
import { surveyDisks, wipeDisk } from "#ceph/disks/disks.ts";
import { luksUuidOf } from "#ceph/disks/luks.ts";
import { identifyStore } from "#ceph/disks/store-identity.ts";
import { runProgram } from "#process/run-program.ts";
import { BlockDevices, hasLoopDevices } from "#test/support/block-devices.ts";
import { failFile } from "#test/support/failing-files.ts";
import { writable } from "#test/support/fake-guard.ts";
import { bluestoreLabel, luksHeader, raidSuperblock, zfsLabel } from "#test/support/store-marks.ts";

const uuid = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const other = "bbbbbbbb-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const own = { uuid, luks: [luksUuidOf(uuid, "osd")] };

// Nothing of an OSD runs here: each of them is stopped.
describe.skipIf(!hasLoopDevices)("before a device is written to", () => {
  let devices: BlockDevices;
  let owners: DeviceOwner[];
  let registered: { id: number; uuid: string }[];
  let guard: DeviceGuard;

  beforeEach(() => {
    devices = new BlockDevices();
    owners = [];
    registered = [];
    guard = new DeviceGuard({
      ...{ roots: devices.roots, run: runProgram },
      owners: async () => owners,
      registered: async () => registered,
    });
  });
  afterEach(() => devices.remove());

  const has = (path: string, who = "osd.3", osd = uuid): void =>
    void owners.push({ uuid: osd, luks: [], path, who });
  const wipe = async (path: string): Promise<void> =>
    wipeDisk(await guard.toWipe(path), { roots: devices.roots, run: runProgram });

  it.each(["", "/sda", "/sda/holders"])("a failed listing of sysfs%s permits no wipe", async (directory) => {
    const disk = devices.add("sda");
    using _ = failFile("readdir", devices.roots.sys + directory);
    await expect(guard.toWipe(disk)).rejects.toMatchObject({ code: "EIO" });
  });

  describe("an OSD on a partition, or its DB,", () => {
    let disk: string;
    let partition: string;

    beforeEach(() => {
      disk = devices.add("sda");
      partition = devices.add("sda1", { on: ["sda"] });
      devices.write(partition, bluestoreLabel(uuid, "bluefs db"));
    });

    it.each(["osd.3", "the DB of osd.3"])("keeps the whole disk from being wiped: %s", async (who) => {
      has(partition, who);
      const before = readFileSync(partition);
      await expect(wipe(disk)).rejects.toThrow(`sda1 is ${who} already`);
      await expect(wipe(devices.link(disk, "ata-DISK"))).rejects.toMatchObject({ code: "DISK_IN_USE" });
      expect(readFileSync(partition).equals(before)).toBe(true);
    });

    it("is known by its label, whatever is on record", async () => {
      has("/dev/gone");
      await expect(wipe(disk)).rejects.toThrow("sda1 is osd.3 already");
      await expect(wipe(partition)).rejects.toThrow("holds osd.3");
    });

    it("of another cluster is told of, and goes when the partition itself is named", async () => {
      await expect(wipe(disk)).rejects.toThrow(`sda1 holds the DB of the OSD with the uuid ${uuid}`);
      await wipe(partition);
      expect(readFileSync(partition).every((byte) => byte === 0)).toBe(true);
      await wipe(disk);
    });

    it("would be gone without the guard", async () => {
      has(partition);
      await wipeDisk(
        { ...writable(disk, 8 * 2 ** 20), partitions: ["sda1"] },
        { roots: devices.roots, run: runProgram },
      );
      expect((await identifyStore(partition)).label).toBeNull();
    });
  });

  it("a disk is still known as the removed OSD's when its wipe ends after wipefs", async () => {
    const disk = devices.add("sda");
    devices.write(disk, bluestoreLabel(uuid, "main"));
    const run: typeof runProgram = async (...call) => {
      await runProgram(...call);
      throw new Error("killed");
    };
    await expect(wipeDisk(await guard.toWipe(disk), { roots: devices.roots, run })).rejects.toThrow("killed");
    expect(await guard.toErase(disk, { uuid, luks: [] })).not.toBeNull();
    await wipe(disk);
    expect(readFileSync(disk).every((byte) => byte === 0)).toBe(true);
  });

  it("a whole disk that is an OSD keeps its partitions and volumes on it", async () => {
    const disk = devices.add("sda");
    const partition = devices.add("sda1", { on: ["sda"] });
    const volume = devices.add("dm-0", { on: ["sda1"] });
    has(devices.link(disk, "ata-DISK"));
    for (const path of [partition, volume]) {
      await expect(wipe(path), path).rejects.toThrow("which is osd.3 already");
      await expect(guard.toFill(path), path).rejects.toThrow("which is osd.3 already");
    }
  });

  it("a path of a multipath device, and a disk of a volume, are what lies on them", async () => {
    const disk = devices.add("sda");
    has(devices.add("dm-0", { on: ["sda"] }));
    await expect(wipe(disk)).rejects.toThrow("held by dm-0");
  });

  it("a physical volume is kept while the volume of an OSD is not there: it may lie on it", async () => {
    const disk = devices.add("sda");
    devices.write(disk, Buffer.from("LABELONE"), 512);
    has("/dev/mapper/ceph-osd3");
    await expect(wipe(disk)).rejects.toThrow(
      "may hold osd.3, because the volume /dev/mapper/ceph-osd3 of that OSD is missing",
    );
    owners = [];
    await wipe(disk);
  });

  it("an OSD that only Ceph's map knows is kept, plain or encrypted; once it is out of it its disk is free", async () => {
    const plain = devices.add("sda");
    const encrypted = devices.add("sdb");
    devices.write(plain, bluestoreLabel(uuid));
    devices.write(encrypted, luksHeader(luksUuidOf(uuid, "osd")));
    registered = [{ id: 7, uuid }];
    for (const path of [plain, encrypted]) {
      await expect(wipe(path), path).rejects.toThrow(
        /holds osd\.7 of this cluster .*cluster take-back.*microceph disk adopt/,
      );
    }
    registered = [{ id: 7, uuid: other }];
    for (const path of [plain, encrypted]) await wipe(path);
  });

  it("what an earlier run left of the same OSD is filled again, and nothing else", async () => {
    const disk = devices.add("sda");
    has(disk, "being set up as an OSD");
    await guard.toFill(disk, own);
    devices.write(disk, bluestoreLabel(uuid));
    await guard.toFill(disk, own);
    await expect(guard.toFill(disk)).rejects.toThrow("being set up as an OSD");
    // The names changed in between.
    devices.write(disk, bluestoreLabel(other));
    await expect(guard.toFill(disk, own)).rejects.toThrow(
      `holds an OSD (BlueStore): the OSD with the uuid ${other}`,
    );
  });

  it.each([
    ["nothing", Buffer.alloc(4096), false],
    ["this OSD", bluestoreLabel(uuid), true],
    ["another OSD", bluestoreLabel(other), false],
    ["this OSD, encrypted", luksHeader(luksUuidOf(uuid, "osd")), true],
    ["somebody's encrypted data", luksHeader(other), false],
  ])("a removed OSD's disk that holds %s", async (_what, content, isErased) => {
    const disk = devices.add("sda");
    has(disk);
    devices.write(disk, content);
    expect((await guard.toErase(disk, own)) !== null).toBe(isErased);
  });

  describe("a disk with content that few look for", () => {
    const mib = 2 ** 20;
    it("is unavailable where blkid finds several kinds and so names none", async () => {
      const disk = devices.add("sda", { mibs: 768 });
      devices.write(disk, zfsLabel(), 0);
      const run: typeof runProgram = async (...call) => ({
        ...(await runProgram(...call)),
        exitCode: 8,
        stdout: "",
      });
      const undecided = new DeviceGuard({
        roots: devices.roots,
        run,
        owners: async () => [],
        registered: async () => [],
      });
      await expect(undecided.toFill(disk)).rejects.toThrow("holds several signatures");
    });

    it("is unavailable if blkid cannot open it", async () => {
      const disk = devices.add("sda", { mibs: 768 });
      devices.write(disk, raidSuperblock(768 * mib - 8192), 768 * mib - 8192);
      const run: typeof runProgram = async (...call) => ({
        ...(await runProgram(...call)),
        ...{ exitCode: 2, stdout: "", stderr: `blkid: error: ${disk}: Input/output error\n` },
      });
      const unread = new DeviceGuard({
        roots: devices.roots,
        run,
        owners: async () => [],
        registered: async () => [],
      });
      await expect(unread.toFill(disk)).rejects.toThrow("cannot be read");
    });

    it.each([
      // The last but 8 KiB.
      ["a member of a RAID array", () => [768 * mib - 8192, raidSuperblock(768 * mib - 8192)] as const],
      ["a member of a ZFS pool", () => [0, zfsLabel()] as const],
      [
        `an OSD (BlueStore) whose label at the start of the disk is missing: the OSD with the uuid ${uuid}`,
        () => [1024 * mib, bluestoreLabel(uuid)] as const,
      ],
    ])("is unavailable in the list and for who adds it: %s", async (what, content) => {
      const disk = devices.add("sda", { mibs: what.includes("OSD") ? 1100 : 768 });
      const deps = { roots: devices.roots, run: runProgram };
      expect(await surveyDisks([], deps)).toMatchObject([{ reasons: [] }]);
      const [offset, bytes] = content();
      devices.write(disk, bytes, offset);
      expect(await surveyDisks([], deps)).toMatchObject([{ reasons: [`holds ${what}`], wipeable: true }]);
      await expect(guard.toFill(disk)).rejects.toThrow(`holds ${what}`);
      await wipe(disk);
      await guard.toFill(disk);
    });
  });
});
