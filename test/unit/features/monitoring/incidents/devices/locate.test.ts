import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, it } from "vitest";
import type { DeviceRecord } from "#ceph/daemons/osd/osd-device-records.ts";
import type { BlockDevice } from "#ceph/disks/inventory.ts";
import { disksBelow } from "#features/monitoring/incidents/devices/identify.ts";
import { switchLeds } from "#features/monitoring/incidents/devices/locate.ts";

// A small sysfs with a SATA disk in an enclosure, a SATA disk without one, and an NVMe disk behind a port with an LED.
const root = realpathSync(mkdtempSync(join(tmpdir(), "locate-")));
const [block, devices] = [join(root, "block"), join(root, "devices")];
const slotLed = join(devices, "host0/enclosure/0:0:8:0/Slot 03/locate");
const portLed = join(devices, "port/leds/0000:00:01.0:enclosure:locate/brightness");
const write = (path: string, text: string): string => {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, "latin1");
  return path;
};
write(join(block, "sdb/device/vpd_pg80"), "\x00\x80\x00\x0c     EX-0001");
write(join(block, "sdc/device/vpd_pg80"), "\x00\x80\x00\x07EX-0002");
write(join(block, "nvme0n1/device/serial"), "EX-0003   \n");
symlinkSync(dirname(write(slotLed, "0")), join(block, "sdb/device/enclosure_device:Slot 03"));
write(portLed, "0");
symlinkSync(dirname(write(join(devices, "port/disk/vendor"), "")), join(block, "nvme0n1/device/device"));
afterAll(() => rmSync(root, { recursive: true }));

const device = (name: string, change: Partial<BlockDevice> = {}): BlockDevice => ({
  name,
  device: "8:16",
  path: `/dev/${name}`,
  stablePath: `/dev/${name}`,
  byId: null,
  byPath: null,
  bytes: 1,
  vendor: "ATA",
  model: "ATA EXAMPLE",
  type: "sata",
  rotational: true,
  readOnly: false,
  partitions: [],
  partOf: null,
  madeOf: [],
  backingFile: null,
  usedBy: [],
  ...change,
});
const present = [device("sdb"), device("sdb1", { partOf: { disk: "sdb", number: 1 } })];
const recordsOf = async (top: BlockDevice): Promise<DeviceRecord[]> =>
  (await disksBelow(top, present, block)).map((disk) => ({ ...disk, role: "data", bytes: 1 }));
const request = { osd: 3, node: "n3", on: true };

it("switches the LED of the disk below a volume on and off", async () => {
  const records = await recordsOf(device("dm-0", { madeOf: ["sdb1"] }));
  expect((await switchLeds(request, records, devices)).disks).toEqual([
    { name: "sdb", model: "EXAMPLE", serial: "EX-0001" },
  ]);
  expect(readFileSync(slotLed, "utf8")).toBe("1");
  await switchLeds({ ...request, on: false }, records, devices);
  expect(readFileSync(slotLed, "utf8")).toBe("0");
});

it("switches the LED of an NVMe disk's port", async () => {
  expect((await switchLeds(request, await recordsOf(device("nvme0n1")), devices)).disks).toMatchObject([
    { serial: "EX-0003" },
  ]);
  expect(readFileSync(portLed, "utf8")).toBe("1");
});

it("gives the serial number of a disk without an LED", async () => {
  await expect(switchLeds(request, await recordsOf(device("sdc")), devices)).rejects.toMatchObject({
    code: "LOCATE_UNSUPPORTED",
    message: expect.stringContaining("sdc, EXAMPLE, serial number EX-0002"),
  });
});

it("writes to nothing but an LED, whatever the record says", async () => {
  const other = write(join(devices, "host0/delete"), "untouched");
  const records = (await recordsOf(device("sdb"))).map((record) => ({ ...record, led: other }));
  await expect(switchLeds(request, records, devices)).rejects.toMatchObject({ code: "LOCATE_UNSUPPORTED" });
  expect(readFileSync(other, "utf8")).toBe("untouched");
});
