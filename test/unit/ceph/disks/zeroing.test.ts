import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { constants, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { readyMarker } from "#ceph/daemons/osd/osd.ts";
import { erasePart, inheritZeroings, type PurgedPart } from "#ceph/daemons/osd/osd-erase.ts";
import { partsFile } from "#ceph/daemons/osd/osd-parts.ts";
import { DeviceGuard } from "#ceph/disks/device-guard.ts";
import * as reads from "#ceph/disks/device-reads.ts";
import { emptyContents, fingerprintDisk, listingOf } from "#ceph/disks/disk-identity.ts";
import { surveyDisks } from "#ceph/disks/disks.ts";
import { luksUuidOf } from "#ceph/disks/luks.ts";
import { readAt } from "#ceph/disks/pristine.ts";
import { MarkedDevice } from "#ceph/disks/zeroing/marked-device.ts";
import { zeroMarked } from "#ceph/disks/zeroing/zero-task.ts";
import { type Zeroing, Zeroings } from "#ceph/disks/zeroing/zeroings.ts";
import { osdId } from "#ids/ids.ts";
import { runProgram } from "#process/run-program.ts";
import { BlockDevices, hasLoopDevices } from "#test/support/block-devices.ts";
import { bluestoreLabel, luksHeader } from "#test/support/store-marks.ts";
import { fakeNode, nothing } from "../daemons/fake-node.ts";

const mib = 2 ** 20;
const uuid = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const other = "bbbbbbbb-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const secret = Buffer.from("the owner's tax return");
const { signal } = new AbortController();

describe.skipIf(!hasLoopDevices)("the device of a purged OSD", () => {
  let devices: BlockDevices;
  let zeroings: Zeroings;
  let guard: DeviceGuard;
  let disk: string;

  const system = () => ({ roots: devices.roots, run: runProgram });
  const isZero = (path: string): boolean => readFileSync(path).equals(Buffer.alloc(8 * mib));
  const record = (): Zeroing => zeroings.all.at(-1) as Zeroing;
  const erase = (part: Partial<PurgedPart> = {}, run = runProgram): Promise<boolean> => {
    const purged = {
      osd: 3,
      uuid,
      part: "data",
      path: disk,
      kind: "device",
      isEncrypted: false,
      ...part,
    } as const;
    const own = { uuid: purged.uuid, luks: [luksUuidOf(purged.uuid, "osd")] };
    return erasePart({ ...system(), run, guard, zeroings, signal }, purged, own);
  };
  /** Reads the records again, as after a crash. */
  const restart = async (): Promise<void> => {
    zeroings = new Zeroings(dirname(devices.roots.dev));
    await zeroings.open();
  };
  /** Returns why the zeroing waits; null once it has ended. */
  const finish = async (): Promise<string | null> => {
    const device = new MarkedDevice(record().id, { ...system(), zeroings, onProgress: () => undefined });
    while (record().state === "marked") {
      const obstacle = await device.advance(signal);
      if (obstacle !== null) return obstacle;
    }
    return null;
  };
  const unplug = (name: string): void => rmSync(join(devices.roots.sys, name), { recursive: true });

  beforeEach(async () => {
    devices = new BlockDevices();
    await restart();
    guard = new DeviceGuard({
      ...{ ...system(), owners: async () => [], registered: async () => [] },
      endZeroing: (mark) => zeroings.release(mark),
    });
    disk = devices.add("sda");
    devices.write(disk, bluestoreLabel(uuid, "main"));
    devices.write(disk, secret, 5 * mib + 100);
  });
  afterEach(() => devices.remove());

  it("is zero and thin after a crash and a repeated clean-up", async () => {
    await erase();
    await restart();
    await erase();
    expect(await finish()).toBeNull();
    expect([zeroings.all.map(({ state }) => state), isZero(disk)]).toEqual([["zeroed"], true]);
    expect(devices.allocated("sda")).toBeLessThan(mib);
  });

  it("counts as empty while its job holds it, and a check does not end the job", async () => {
    unplug("sda");
    disk = devices.add("sdb", { mibs: 512 });
    devices.write(disk, bluestoreLabel(uuid, "main"));
    await erase();
    await using _held = await open(disk, constants.O_RDONLY | constants.O_EXCL);
    expect(await surveyDisks([], system(), 30_000)).toMatchObject([{ reasons: [] }]);
    expect(await fingerprintDisk(disk, listingOf(devices.roots))).toBe(emptyContents);
    for (const wipe of [true, false]) await guard.check(disk, { wipe });
    expect(record().state).toBe("marked");
    await expect(guard.toFill(disk), "the holder is not the job").rejects.toThrow("in use");
  });

  it.each(["toFill", "toWipe"] as const)("is given out by %s only when its job has let go", async (ask) => {
    await erase();
    const held = await open(disk, constants.O_RDONLY | constants.O_EXCL);
    const writing = zeroings.write(record().id, signal, async (stop) => {
      await new Promise((resolve) => stop.addEventListener("abort", resolve));
      await held.close();
    });
    await guard[ask](disk);
    await writing;
    await restart();
    expect(await finish()).toBeNull();
    expect([record().state, readFileSync(disk).includes(secret)]).toEqual(["reused", true]);
  });

  it("is released when the disk around its partition is wiped", async () => {
    const partition = devices.add("sdb") && devices.add("sdb1", { on: ["sdb"] });
    devices.write(partition, bluestoreLabel(uuid, "main"));
    await erase({ path: partition });
    await guard.toWipe(join(devices.roots.dev, "sdb"));
    expect(record().state).toBe("reused");
  });

  it.each<[string, () => void]>([
    ["its mark is gone", () => devices.write(disk, Buffer.alloc(512))],
    ["data follows its mark", () => devices.write(disk, secret, 70_000)],
    ["data is at its end", () => devices.write(disk, secret, 8 * mib - 100)],
    ["the finished part has data", () => devices.write(disk, randomBytes(64 * 1024), 3 * mib)],
    ["it has a file system", () => void execFileSync("mkswap", ["--quiet", disk])],
  ])("is left alone for good if %s", async (_, reuse) => {
    await erase();
    await zeroings.update(record().id, ["marked"], { doneBytes: 4 * mib });
    reuse();
    const before = readFileSync(disk);
    await restart();
    await finish();
    expect([record().state, readFileSync(disk).equals(before)]).toEqual(["stopped", true]);
    expect(record().isUnexpected).toBe(true);
  });

  /** The task runs blkid between its first check and its first write. */
  const replaceBlkid = (script: string): void => {
    const bin = dirname(devices.roots.dev);
    writeFileSync(join(bin, "blkid"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    vi.stubEnv("PATH", `${bin}:${process.env.PATH}`);
    onTestFinished(() => void vi.unstubAllEnvs());
  };

  it("is not written to while blkid cannot open it", async () => {
    await erase();
    replaceBlkid('echo "blkid: error: $4: Input/output error" >&2; exit 2');
    expect(await finish()).toContain("Input/output error");
    expect([record().state, readFileSync(disk).includes(secret)]).toEqual(["marked", true]);
  });

  it("is probed by blkid even if its name has just vanished", async () => {
    await erase();
    const blkid = execFileSync("which", ["blkid"], { encoding: "utf8" }).trim();
    const header = join(dirname(devices.roots.dev), "header");
    writeFileSync(header, Buffer.alloc(mib));
    execFileSync("mkswap", ["--quiet", header]);
    const signature = `dd if=${header} of=${disk} bs=512 skip=1 seek=1 count=7 conv=fsync status=none`;
    replaceBlkid(`${signature} && rm ${disk} && exec ${blkid} "$@"`);
    await using device = await open(disk);
    await finish();
    expect((await device.readFile()).includes(secret)).toBe(true);
  });

  it("is awaited, and makes no progress, if it is unplugged while the task holds it", async () => {
    await erase();
    // Linux sets the size of an unplugged disk to zero. Reads then return nothing, and no error.
    const image = join(dirname(devices.roots.dev), "sda.img");
    replaceBlkid(`truncate -s 0 ${image} && losetup -c ${disk} && rm -r ${devices.roots.sys}/sda; exit 2`);
    const progress: number[] = [];
    const deps = { ...system(), zeroings, onProgress: (done: number) => progress.push(done) };
    await new MarkedDevice(record().id, deps).advance(signal);
    expect([progress, record().state]).toEqual([[], "marked"]);
  });

  it("has no copy of its label left once it is marked, so that nothing can adopt it", async () => {
    disk = devices.add("sdb", { mibs: 1001 * 1024 });
    const offsets = [0, 1, 10, 100, 1000].map((gibs) => gibs * 1024 * mib);
    for (const offset of offsets) devices.write(disk, bluestoreLabel(uuid, "main"), offset);
    await erase();
    await using device = await open(disk);
    for (const offset of offsets) expect((await readAt(device, offset)).includes(uuid)).toBe(false);
  });

  it("is left alone if only blkid finds a signature", async () => {
    await erase();
    // The signatures that lie between the samples depend on the version of blkid.
    replaceBlkid("echo TYPE=bcachefs");
    await finish();
    expect([record().reason, readFileSync(disk).includes(secret)]).toEqual([
      expect.stringContaining("signature"),
      true,
    ]);
  });

  it("is followed to its new name, and the disk with its old name is left alone", async () => {
    await erase();
    const [renamed, stranger] = [devices.add("sdb"), devices.add("sdc")];
    devices.write(renamed, readFileSync(disk));
    devices.write(stranger, secret, 5 * mib);
    renameSync(stranger, disk);
    unplug("sda");
    await expect(zeroMarked(disk, record(), { run: runProgram, signal }, () => undefined)).rejects.toThrow(
      "mark",
    );
    await finish();
    expect([record().state, isZero(renamed), readFileSync(disk).includes(secret)]).toEqual([
      "zeroed",
      true,
      true,
    ]);
  });

  it("is awaited while it is absent, and no copy of it is zeroed", async () => {
    writeFileSync(join(devices.roots.sys, "sda/serial"), "original");
    await erase();
    const copy = devices.add("sdb");
    writeFileSync(join(devices.roots.sys, "sdb/serial"), "copy");
    devices.write(copy, readFileSync(disk));
    unplug("sda");
    expect(await finish()).toContain("not connected");
    expect(readFileSync(copy).includes(secret)).toBe(true);
  });

  it("is zeroed at once if it is a partition that will be deleted", async () => {
    await erase({ part: "db", kind: "partition" });
    await erase({ part: "db", kind: "partition" });
    expect([zeroings.all.map(({ state }) => state), isZero(disk)]).toEqual([["zeroed"], true]);
  });

  it.each<[string, () => void]>([
    ["not connected", () => rmSync(disk)],
    ["another disk had its name", () => devices.write(disk, bluestoreLabel(other, "main"))],
    ["read-only", () => writeFileSync(join(devices.roots.sys, "sda/ro"), "1")],
  ])("is recorded as readable: %s", async (reason, prepare) => {
    await using file = await open(disk);
    prepare();
    await erase();
    expect(zeroings.all).toMatchObject([{ state: "stopped", reason: expect.stringContaining(reason) }]);
    expect((await file.readFile()).includes(secret)).toBe(true);
  });

  const failOneRead = (): void => {
    const timeout = Object.assign(new Error("no answer"), { code: "ETIMEDOUT" });
    const read = vi.spyOn(reads, "readInTurn").mockRejectedValueOnce(timeout);
    onTestFinished(() => read.mockRestore());
  };

  it("must not be deleted if it is a partition whose label cannot be read", async () => {
    failOneRead();
    expect(await erase({ part: "db", kind: "partition" })).toBe(false);
    expect(zeroings.all).toMatchObject([{ state: "stopped", reason: "it cannot be read (no answer)" }]);
  });

  it("stays marked if a repeated clean-up cannot read it", async () => {
    await erase();
    failOneRead();
    await erase();
    expect(zeroings.all).toMatchObject([{ state: "marked" }]);
  });

  /** As after a reboot: the disk is connected again as `name`. */
  const reconnect = (name: string, serial: string): string => {
    const path = devices.add(name);
    writeFileSync(join(devices.roots.sys, name, "serial"), serial);
    writeFileSync(join(devices.roots.sys, name, "diskseq"), "2");
    return path;
  };

  describe("that was reused before it was zero", () => {
    beforeEach(async () => {
      writeFileSync(join(devices.roots.sys, "sda/serial"), "original");
      await erase();
      await guard.toFill(disk);
      unplug("sda");
      rmSync(disk);
    });

    it.each([
      { name: "sdb", serial: "original", encrypted: false, isInherited: true },
      { name: "sdb", serial: "original", encrypted: true, isInherited: undefined },
      { name: "sda", serial: "stranger", encrypted: false, isInherited: undefined },
    ])("is inherited only by an unencrypted DB on the same disk: %j", async (db) => {
      const node = await fakeNode();
      onTestFinished(() => node.remove());
      const [home, path] = [node.deps.paths.dataDir("osd", osdId(4)), reconnect(db.name, db.serial)];
      mkdirSync(home, { recursive: true });
      const aux = { path, partition: null, backingFile: null, encrypted: db.encrypted };
      writeFileSync(join(home, partsFile), JSON.stringify({ v: 1, backingFile: null, wal: null, db: aux }));
      writeFileSync(join(home, "fsid"), other);
      writeFileSync(join(home, readyMarker), "");
      symlinkSync("absent", join(home, "block"));
      symlinkSync(path, join(home, "block.db"));
      await inheritZeroings(node.deps, { zeroings, roots: devices.roots });
      expect(record().isInherited).toBe(db.isInherited);
    });

    it.each([
      { name: "sdb", serial: "original", states: ["marked"] },
      { name: "sda", serial: "stranger", states: ["reused", "marked"] },
    ])("gives up its record only to the zeroing of the same disk: %j", async ({ name, serial, states }) => {
      const path = reconnect(name, serial);
      devices.write(path, bluestoreLabel(other, "main"));
      await erase({ osd: 4, uuid: other, path });
      expect(zeroings.all.map(({ state }) => state)).toEqual(states);
    });
  });

  describe("that an encrypted OSD took before it was zero", () => {
    const encrypt = async (path: string): Promise<void> => {
      await guard.toWipe(path);
      devices.write(path, luksHeader(luksUuidOf(other, "osd")));
    };
    const eraseEncrypted = (path: string): Promise<boolean> =>
      erase({ osd: 4, uuid: other, path, isEncrypted: true }, async () => nothing);
    const states = (): string[] => zeroings.all.map(({ osd, state }) => `${osd} ${state}`);

    it.each([8, 6])("is zeroed with that OSD, if it had %i of its 8 MiB before", async (mibs) => {
      const size = join(devices.roots.sys, "sda/size");
      writeFileSync(size, String((mibs * mib) / 512));
      await erase();
      await encrypt(disk);
      writeFileSync(size, String((8 * mib) / 512));
      await eraseEncrypted(disk);
      await finish();
      expect([states(), isZero(disk)]).toEqual([["4 zeroed"], true]);
    });

    it("is marked with that OSD, if it was a partition of that OSD's disk", async () => {
      const whole = devices.add("sdb", { mibs: 16 });
      const partition = devices.add("sdb1", { on: ["sdb"] });
      devices.write(partition, bluestoreLabel(uuid, "main"));
      await erase({ path: partition });
      await encrypt(whole);
      for (const name of ["sdb1", "sdb/sdb1"]) unplug(name);
      await eraseEncrypted(whole);
      expect(states()).toEqual(["4 marked"]);
    });

    it.each<[string, () => void]>([
      ["absent", () => rmSync(disk)],
      ["read-only", () => writeFileSync(join(devices.roots.sys, "sda/ro"), "1")],
    ])("is recorded as readable if it is %s when that OSD is removed", async (_, prepare) => {
      await erase();
      await encrypt(disk);
      prepare();
      await eraseEncrypted(disk);
      expect(states()).toContain("4 stopped");
    });

    it("causes no zeroing and no record for another encrypted disk", async () => {
      await erase();
      await encrypt(disk);
      const unrelated = devices.add("sdaa", { mibs: 16 });
      await encrypt(unrelated);
      await eraseEncrypted(unrelated);
      await eraseEncrypted(unrelated);
      expect(states()).toEqual(["3 reused"]);
    });
  });
});
