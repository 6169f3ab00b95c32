import { z } from "zod";
import { type DiskIdentity, holdsOsd } from "#ceph/disks/disk-identity.ts";
import {
  type BoundDisks,
  confirmDisk,
  type DiskReader,
  diskChanged,
  losesData,
  notRecorded,
} from "../bound-disks.ts";
import { failedDisk } from "../failed-disk.ts";
import type { AddRequest } from "./add-request.ts";
import type { ChooseDeps } from "./choose-disks.ts";
import type { DesiredCarrier, DesiredDisks, DesiredOsd } from "./desired-disks.ts";

/** The devices that an OSD uses as a whole, and whether the request permits erasing each of them. */
export function wholeDevices(osd: DesiredOsd, request: AddRequest): { path: string; erases: boolean }[] {
  const parts = [
    [osd.source, request.wipe],
    [osd.wal, request.wal?.wipe],
    [osd.db, request.db?.wipe],
  ] as const;
  return parts.flatMap(([part, erases = false]) =>
    part?.kind === "device" ? { path: part.path, erases } : [],
  );
}

/** Adds the identities of the chosen disks, and refuses each OSD with a disk that the request did not bind. */
export async function bindChoice(
  choice: DesiredDisks,
  request: AddRequest,
  { reader, readTable }: Pick<ChooseDeps, "readTable"> & { readonly reader: DiskReader },
): Promise<DesiredDisks> {
  const disks: DiskIdentity[] = [];
  const bind = async (device: { path: string; erases: boolean }): Promise<void> => {
    const present = await confirmDisk(request.disks, device, reader);
    // The path was resolved just now, so the serial number in it says nothing about an earlier version's request.
    if (request.disks === undefined && losesData(present)) throw diskChanged(device.path, notRecorded);
    disks.push(present);
  };
  const failures = await Promise.all(
    choice.wanted.map((osd) =>
      Promise.all(wholeDevices(osd, request).map(bind)).then(
        () => null,
        (error: unknown) => failedDisk(osd.spec, error),
      ),
    ),
  );
  const wanted = choice.wanted.filter((_, index) => failures[index] === null);
  const refused = [...choice.refused, ...failures.filter((failure) => failure !== null)];
  const carriers: DesiredCarrier[] = [];
  for (const { path, action, table } of choice.carriers) {
    await bind({ path, erases: action === "reset" });
    const existing = action === "append" ? await readTable(path) : undefined;
    carriers.push({ path, action, table: z.uuid().safeParse(existing?.id).data ?? table });
  }
  return { wanted, refused, carriers, disks };
}

/** The last check before an OSD is formatted. The label from an interrupted attempt also proves a disk's identity. */
export async function confirmPlanned(osd: DesiredOsd, bound: BoundDisks, reader: DiskReader): Promise<void> {
  for (const part of [osd.source, osd.wal, osd.db]) {
    if (part?.kind !== "device" || holdsOsd(await reader.fingerprint(part.path), osd.uuid)) continue;
    await confirmDisk(bound, { path: part.path, erases: false }, reader);
  }
}
