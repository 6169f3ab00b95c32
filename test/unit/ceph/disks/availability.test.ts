import { expect, it } from "vitest";
import { type DeviceFindings, unavailability } from "#ceph/disks/availability.ts";
import type { BlockDevice } from "#ceph/disks/inventory.ts";

const device = { usedBy: [], partitions: [], readOnly: false, bytes: 1 } as unknown as BlockDevice;
const nothing: DeviceFindings = { osds: [], claimed: false, content: null, isOnRbd: false, unreadable: null };

it.each<[Partial<DeviceFindings>, boolean]>([
  [{ unreadable: "did not answer" }, true],
  [{ claimed: true }, true],
  [{ claimed: true, osds: ["is osd.3 already"] }, false],
  [{ isOnRbd: true }, false],
])("refuses a device with %j even with --wipe (temporarily: %s)", (found, isTemporary) => {
  expect(unavailability(device, { ...nothing, ...found }, 0)).toEqual({
    reasons: [expect.any(String)],
    wipeable: false,
    isTemporary,
  });
});

it("refuses a host-managed SMR disk even with --wipe", () => {
  expect(unavailability({ ...device, isZoned: true }, nothing, 0)).toMatchObject({
    reasons: [expect.stringContaining("SMR")],
    wipeable: false,
  });
});
