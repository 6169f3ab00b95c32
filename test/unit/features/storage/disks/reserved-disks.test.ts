import { expect, it } from "vitest";
import type { InventoryDisk } from "#api/contract/disks.ts";
import { reservationsOf, withReservations } from "#features/storage/disks/reserved-disks.ts";
import type { Json } from "#ids/json.ts";

const path = "/dev/disk/by-id/ata-New";
const empty: InventoryDisk = {
  ...{ path, device: "/dev/sdc", byId: path, byPath: null, model: "", vendor: "", sizeBytes: 2 ** 40 },
  ...{ type: "sata", rotational: true, available: true, reasons: [], wipeable: false },
};
const disks = [{ path, connection: "boot 7 0", serial: null }];
const replacement = { osd: 3, disk: "/dev/sdc", disks, wipe: false, encrypt: false, bypass: false };
const addition = { specs: [{ kind: "device", spec: "/dev/sdc", path: "/dev/sdc" }], disks };

it.each<[string, "running" | "failure", Json, string | undefined]>([
  ["disk.replace", "running", replacement, "is reserved for the replacement of disk 3"],
  ["disk.replace-add-first", "running", replacement, "is reserved for the replacement of disk 3"],
  ["disk.replace", "failure", replacement, undefined],
  ["disk.add", "running", addition, "is being added"],
  ["disk.add", "running", { ...addition, dryRun: true }, undefined],
  ["disk.add", "running", { allAvailable: true, wipe: true, disks }, undefined],
])("offers an empty disk unless a job is about to use it: %s, %s, %j", (kind, state, request, reason) => {
  const [disk] = withReservations([empty], reservationsOf([{ kind, state, request }]));
  expect([disk?.available, disk?.reasons[0]]).toEqual([reason === undefined, reason]);
});
