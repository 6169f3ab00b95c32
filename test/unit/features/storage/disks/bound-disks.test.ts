import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { type DiskIdentity, fingerprintDisk, identifyDisk, listingOf } from "#ceph/disks/disk-identity.ts";
import {
  type BoundDisks,
  bindDisks,
  confirmDisk,
  type DiskReader,
  pinContents,
} from "#features/storage/disks/bound-disks.ts";
import { confirmReplacement } from "#features/storage/disks/replacing/replacement-disks.ts";
import { BlockDevices, hasLoopDevices } from "#test/support/block-devices.ts";
import { bluestoreLabel } from "#test/support/store-marks.ts";

const changed = { code: "DISK_CHANGED" };

describe.skipIf(!hasLoopDevices)("a disk that a job has bound", () => {
  let devices: BlockDevices;
  let reader: DiskReader;
  let path: string;

  const report = (disk: string, file: string, text: string): void =>
    writeFileSync(join(devices.roots.sys, disk, file), text);
  const confirm = (bound: BoundDisks): Promise<DiskIdentity> =>
    confirmDisk(bound, { path, erases: true }, reader);
  const bind = async (): Promise<DiskIdentity[]> => [await confirm(await bindDisks([path], reader))];

  beforeEach(() => {
    devices = new BlockDevices();
    const list = listingOf(devices.roots);
    reader = {
      identify: (disk) => identifyDisk(disk, list),
      fingerprint: (disk) => fingerprintDisk(disk, list),
    };
    path = devices.add("sdb");
    devices.write(path, Buffer.from("old"));
    report("sdb", "diskseq", "1");
  });
  afterEach(() => devices.remove());

  it.each([
    ["its serial number and contents", "A", "A", "old", true],
    ["its serial number, and was erased", "A", "A", "\0\0\0", true],
    ["its serial number, but other contents", "A", "A", "new", false],
    ["its contents, but another serial number", "A", "B", "old", false],
    ["its contents, but no serial number", "", "", "old", false],
    ["its contents, and the serial number of a second disk", "twin", "twin", "old", false],
  ])("is judged after a reconnection when it has %s", async (_, before, after, contents, isSame) => {
    devices.add("sdc");
    report("sdc", "serial", "twin");
    report("sdb", "serial", before);
    const bound = await bind();
    report("sdb", "diskseq", "2");
    report("sdb", "serial", after);
    devices.write(path, Buffer.from(contents));
    expect(await confirm(bound).catch((error: unknown) => error)).toMatchObject(isSame ? { path } : changed);
  });

  it("needs no serial number while it stays connected, even if it is half erased", async () => {
    const bound = await bind();
    devices.write(path, Buffer.from("\0"));
    await expect(confirm(bound)).resolves.toMatchObject({ serial: null });
  });

  it.each([
    ["old", true],
    ["\0\0\0", true],
    ["new", false],
  ])("may lose only its pinned contents, at each step of the job: %j", async (contents, isPermitted) => {
    const accepted = await pinContents(await bindDisks([path], reader), reader);
    const chosen = [await confirm(accepted)];
    devices.write(path, Buffer.from(contents));
    for (const bound of [accepted, chosen])
      expect(await confirm(bound).catch((error: unknown) => error)).toMatchObject(
        isPermitted ? { path } : changed,
      );
  });

  it("is not another partition of the same disk", async () => {
    const [first = "", second = ""] = ["sdb1", "sdb2"].map((name) => devices.add(name, { on: ["sdb"] }));
    report("sdb1", "start", "2048");
    report("sdb2", "start", "4096");
    path = second;
    await expect(confirm(await bindDisks([first], reader))).rejects.toMatchObject(changed);
  });

  it("is erased for an earlier version's job only if its path names a serial number", async () => {
    report("sdb", "serial", "A");
    await expect(confirm(undefined)).rejects.toMatchObject(changed);
    const byId: DiskReader = {
      identify: () => reader.identify(path),
      fingerprint: () => reader.fingerprint(path),
    };
    const named = { path: "/dev/disk/by-id/ata-A", erases: true };
    await expect(confirmDisk(undefined, named, byId)).resolves.toMatchObject({ path: named.path });
  });

  it("ends a waiting replacement if a partition is put to another use, or if the disk is unplugged", async () => {
    const partition = devices.add("sdb1", { on: ["sdb"] });
    const bound = await bind();
    devices.write(partition, Buffer.from("backups"));
    await expect(confirmReplacement(bound, reader)).rejects.toThrow("its contents have changed");
    rmSync(path);
    await expect(confirmReplacement(bound, reader)).rejects.toThrow("no longer connected");
  });

  it("may be the disk of the OSD that is replaced, which keeps writing", async () => {
    devices.write(path, bluestoreLabel("aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee", "main"));
    const bound = await bind();
    devices.write(path, Buffer.from("an object"), 65_536);
    await expect(confirmReplacement(bound, reader)).resolves.toBeUndefined();
  });
});
