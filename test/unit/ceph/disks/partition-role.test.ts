import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { DeviceGuard } from "#ceph/disks/device-guard.ts";
import { surveyDisks, surveyPartitions } from "#ceph/disks/disks.ts";
import { runProgram } from "#process/run-program.ts";
import { BlockDevices, hasLoopDevices } from "#test/support/block-devices.ts";
import { bluestoreLabel, luksHeader, raidSuperblock } from "#test/support/store-marks.ts";

const uuid = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const mib = 2 ** 20;

describe.skipIf(!hasLoopDevices)("a partition", () => {
  let devices: BlockDevices;
  const deps = () => ({ roots: devices.roots, run: runProgram });
  const guard = () => new DeviceGuard({ ...deps(), owners: async () => [], registered: async () => [] });
  const listed = async () => surveyPartitions(await surveyDisks([], deps(), 60_000), [], deps(), 60_000);
  const setStart = (name: string, sector: number): void =>
    writeFileSync(join(devices.roots.sys, name, "start"), String(sector));

  beforeEach(() => {
    devices = new BlockDevices();
  });
  afterEach(() => devices.remove());

  /** A disk with one partition that contains only zeros. */
  function partitioned(label: string, type: string, name = "sda"): { disk: string; partition: string } {
    const disk = devices.add(name, { mibs: 520 });
    execFileSync("sfdisk", ["--quiet", "--no-reread", "--no-tell-kernel", disk], {
      input: `label: ${label}\n1MiB,512MiB,${type}\n`,
    });
    const partition = devices.add(`${name}1`, { on: [name], mibs: 512 });
    setStart(`${name}1`, 2048);
    return { disk, partition };
  }

  it.each(["gpt", "dos"])("of the Linux type in a %s table is offered, but not as a disk", async (label) => {
    const { disk, partition } = partitioned(label, "linux");
    expect(await listed()).toMatchObject([{ device: { path: partition }, reasons: [] }]);
    expect((await surveyDisks([], deps(), 60_000)).map(({ device }) => device.path)).toEqual([disk]);
  });

  it.each([
    ["gpt", "21686148-6449-6E6F-744E-656564454649", "a BIOS boot"],
    ["gpt", "uefi", "an EFI system"],
    ["dos", "uefi", "an EFI system"],
    ["gpt", "E3C9E316-0B5C-4DB8-817D-F92DF00215AE", "a Microsoft reserved"],
    ["dos", "05", "an extended"],
    ["dos", "0f", "an extended"],
  ])("of the %s type %s is refused even by name, and with --wipe", async (label, type, what) => {
    const { partition } = partitioned(label, type);
    expect(await listed()).toEqual([]);
    await expect(guard().toFill(partition)).rejects.toThrow(`is ${what} partition`);
    await expect(guard().toWipe(partition)).rejects.toThrow(`is ${what} partition`);
  });

  it("with a system type can still be erased if an earlier version put an OSD on it", async () => {
    const { partition } = partitioned("gpt", "uefi");
    devices.write(partition, bluestoreLabel(uuid, "main"));
    expect(await guard().toErase(partition, { uuid, luks: [] })).not.toBeNull();
  });

  it.each(["swap", "lvm", "raid", "EBD0A0A2-B9E5-4433-87C0-68B6B72699C7"])(
    "of the type %s is not offered, but can be named",
    async (type) => {
      const { partition } = partitioned("gpt", type);
      expect(await listed()).toEqual([]);
      await guard().toFill(partition);
    },
  );

  it.each([
    ["LUKS", luksHeader(uuid)],
    ["data at byte 0", Buffer.from("no signature")],
  ])("that holds %s is listed as unavailable", async (what, content) => {
    devices.write(partitioned("gpt", "linux").partition, content);
    expect(await listed()).toMatchObject([{ reasons: [expect.stringContaining(what)] }]);
  });

  it("is not offered while a volume is built on it", async () => {
    partitioned("gpt", "linux");
    mkdirSync(join(devices.roots.sys, "sda1/holders/dm-0"), { recursive: true });
    expect(await listed()).toEqual([]);
  });

  it("is not offered while the kernel has an outdated table", async () => {
    partitioned("gpt", "linux");
    setStart("sda1", 4096);
    expect(await listed()).toEqual([]);
  });

  it("of a virtual machine's ZFS volume is not offered", async () => {
    partitioned("gpt", "linux", "zd0");
    expect(await listed()).toEqual([]);
  });

  it("of a member of a stopped RAID array is not offered", async () => {
    const offset = 520 * mib - 8192;
    devices.write(partitioned("dos", "linux").disk, raidSuperblock(offset), offset);
    expect(await listed()).toEqual([]);
  });
});
