import { randomBytes } from "node:crypto";
import { open, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, vi } from "vitest";
import { DeviceGuard } from "#ceph/disks/device-guard.ts";
import { probeDisk, proveDisk } from "#ceph/disks/disk-probe.ts";
import { runProgram } from "#process/run-program.ts";
import { BlockDevices, hasLoopDevices } from "#test/support/block-devices.ts";

describe.skipIf(!hasLoopDevices)("the probe of a disk", () => {
  it("announces its read, and ends when the disk answers", async () => {
    const devices = new BlockDevices();
    const onReading = vi.fn();
    try {
      await probeDisk(runProgram, devices.add("sda"), onReading);
    } finally {
      devices.remove();
    }
    expect(onReading).toHaveBeenCalledOnce();
  });

  it("fails with the reason if the device cannot be opened", async () => {
    const probing = probeDisk(runProgram, join(import.meta.dirname, "missing"), () => undefined);
    await expect(probing).rejects.toThrow("No such file or directory");
  });
});

describe.skipIf(!hasLoopDevices)("the write test of a disk", () => {
  it("leaves the contents as they were, and fails for a disk that is smaller than it claims", async () => {
    const devices = new BlockDevices();
    try {
      const path = devices.add("sda", { mibs: 32 });
      const device = await new DeviceGuard({
        roots: devices.roots,
        run: runProgram,
        owners: async () => [],
        registered: async () => [],
      }).toWipe(path);
      const contents = randomBytes(16 * 2 ** 20);
      await writeFile(path, contents);
      await proveDisk(runProgram, device);
      await using file = await open(path);
      const { buffer } = await file.read(Buffer.alloc(contents.length), 0, contents.length, 0);
      expect(buffer.equals(contents)).toBe(true);
      await expect(proveDisk(runProgram, { ...device, bytes: 2 * device.bytes })).rejects.toMatchObject({
        code: "DISK_FAULTY",
      });
    } finally {
      devices.remove();
    }
  });
});
