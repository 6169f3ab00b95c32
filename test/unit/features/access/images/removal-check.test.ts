import { expect, it } from "vitest";
import type { InspectedImage } from "#features/access/images/image-tasks.ts";
import { refuseFullPool } from "#features/access/images/images.ts";
import { type RecordedUse, refuseNeededImage } from "#features/access/images/removal-check.ts";

const image: InspectedImage = {
  ...{ name: "vms/Zoë Disk", id: "10ab", inTrash: false, bytes: 2 ** 30, usedBytes: 0, dataPoolId: null },
  ...{ snapshots: ["scheduled-1", "manual"], clones: [], mirror: null, group: null, hosts: [] },
  ...{ isMigrating: false, isDeferred: false },
};
const unused: RecordedUse = { client: undefined, isBeingRestored: false };

it("lets an image go with its own snapshots", () => {
  expect(() => refuseNeededImage(image, unused)).not.toThrow();
});

it.each<[string, Partial<InspectedImage>, Partial<RecordedUse>]>([
  ["is open on 192.0.2.7", { hosts: ["192.0.2.7"] }, {}],
  ["is mirrored to another site", { mirror: "primary", hosts: ["192.0.2.1"] }, {}],
  ["is a copy of another site's image", { mirror: "copy" }, {}],
  ["holds the data of its clones: vms/Clone", { clones: ["vms/Clone"] }, {}],
  ["is being backed up", { snapshots: ["backup-0a1b-2c3d4e"] }, {}],
  ["belongs to the RBD group Guests", { group: "Guests" }, {}],
  ["is being migrated", { isMigrating: true }, {}],
  ["was moved to Ceph's trash with an expiry date", { inTrash: true, isDeferred: true }, {}],
  ["belongs to the client laptop", {}, { client: { name: "laptop" } }],
  ["is being restored", {}, { isBeingRestored: true }],
])("keeps an image that %s", (reason, facts, use) => {
  expect(() => refuseNeededImage({ ...image, ...facts }, { ...unused, ...use })).toThrow(
    `the image vms/Zoë Disk ${reason}`,
  );
});

it("refuses a change that would hang in a full pool, also if only the data pool is full", () => {
  const row = { name: "vms/team/a", data_pool: "vms.data" };
  for (const name of ["vms", "vms.data"])
    expect(() => refuseFullPool(row, [{ name, isFull: true }])).toThrow(`the pool ${name} is full`);
  expect(() => refuseFullPool(row, [{ name: "other", isFull: true }, { name: "vms" }])).not.toThrow();
});
