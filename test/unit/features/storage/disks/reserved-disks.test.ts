import { expect, it } from "vitest";
import type { InventoryDisk } from "#api/contract/disks.ts";
import type { SurveyedDisk } from "#ceph/disks/disks.ts";
import { addRequest } from "#features/storage/disks/adding/add-request.ts";
import { type ChooseDeps, chooseDisks } from "#features/storage/disks/adding/choose-disks.ts";
import { reservationAgainst } from "#features/storage/disks/replacing/reservations.ts";
import { reservationsOf, withReservations } from "#features/storage/disks/reserved-disks.ts";
import type { Json } from "#ids/json.ts";
import { partial } from "#test/support/partial-member.ts";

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

it.each<[string, string, object, object]>([
  [
    "named by another job",
    "other",
    addition,
    { wanted: [], refused: [{ error: expect.stringContaining("disk 3") }] },
  ],
  ["available to another job", "other", { specs: [], allAvailable: true }, { wanted: [] }],
  ["named by the replacement itself", "own", addition, { wanted: [{ spec: "/dev/sdc" }] }],
])("adds a replacement's new disk only for that replacement: %s", async (_, id, request, choice) => {
  const jobs = [{ id: "own", kind: "disk.replace", state: "running", request: replacement } as const];
  const deps = partial<ChooseDeps>({
    newUuid: () => "new",
    inspect: async () => ({ path }),
    survey: async () => [partial<SurveyedDisk>({ device: { stablePath: path }, reasons: [] })],
    reservationOf: (one) => reservationAgainst(id, one, jobs),
  });
  expect(await chooseDisks(addRequest.parse(request), deps)).toMatchObject(choice);
});
