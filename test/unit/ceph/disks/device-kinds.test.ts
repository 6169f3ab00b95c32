import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { DeviceGuard } from "#ceph/disks/device-guard.ts";
import { searchableDevices } from "#ceph/disks/device-kinds.ts";
import { surveyDisks } from "#ceph/disks/disks.ts";
import { listBlockDevices } from "#ceph/disks/inventory.ts";
import { runProgram } from "#process/run-program.ts";
import { BlockDevices, hasLoopDevices } from "#test/support/block-devices.ts";

describe.skipIf(!hasLoopDevices)("block devices that are not disks", () => {
  let devices: BlockDevices;
  let guard: DeviceGuard;
  const size = { mibs: 512 };
  const survey = async (): Promise<Record<string, string>> => {
    const found = await surveyDisks([], { roots: devices.roots, run: runProgram }, 20_000);
    return Object.fromEntries(found.map(({ device, reasons }) => [device.name, reasons.join("; ")]));
  };

  beforeEach(() => {
    devices = new BlockDevices();
    const nothing = async (): Promise<[]> => [];
    guard = new DeviceGuard({ roots: devices.roots, run: runProgram, owners: nothing, registered: nothing });
  });
  afterEach(() => devices.remove());

  it("a mapped RBD image is not listed, searched or written to, nor is anything on it", async () => {
    devices.add("sda", size);
    const paths = [
      devices.add("rbd0", size),
      devices.add("rbd1", size),
      devices.add("rbd11", { ...size, on: ["rbd1"] }),
      devices.add("dm-0", { ...size, on: ["rbd0"] }),
    ];
    expect(await survey()).toEqual({ sda: "" });
    expect(searchableDevices(await listBlockDevices(devices.roots)).map(({ name }) => name)).toEqual(["sda"]);
    for (const path of paths) await expect(guard.toWipe(path), path).rejects.toThrow("is a mapped RBD image");
  });

  it.each(["nbd0", "zram0", "zd16"])(
    "%s is never offered or read by a scan, but can be named",
    async (name) => {
      const path = devices.add(name, size);
      await expect(guard.toFill(path)).resolves.toMatchObject({ name });
      devices.write(path, Buffer.from("XFSB"));
      expect((await survey())[name]).toMatch(/^is a .*only if you pass its path to `microceph disk add`$/);
    },
  );
});
