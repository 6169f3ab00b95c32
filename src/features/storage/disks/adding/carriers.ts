import type { OsdAux } from "#ceph/daemons/osd/osd-parts.ts";
import type { WriteGuard } from "#ceph/disks/device-guard.ts";
import type { DiskInfo } from "#ceph/disks/disks.ts";
import type { DiskDeps } from "#ceph/disks/judgement.ts";
import type { AuxKind } from "#ceph/disks/match/plan.ts";
import {
  allOurs,
  deletePartition,
  makePartition,
  partitionPath,
  readTable,
  writeEmptyTable,
} from "#ceph/disks/partitions.ts";
import type { WritableDevice } from "#ceph/disks/writable-device.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type BoundDisks, confirmDisk, type DiskReader } from "../bound-disks.ts";
import type { DesiredAux, DesiredCarrier, DesiredOsd } from "./desired-disks.ts";

export interface CarrierDeps extends DiskDeps {
  /** Reads the facts of a device. Throws if there is no such block device. */
  readonly inspect: (path: string) => Promise<DiskInfo>;
  readonly reader: DiskReader;
  readonly guard: WriteGuard;
  readonly wipe: (device: WritableDevice) => Promise<void>;
}

/**
 * Prepares a disk for WAL and database partitions. Idempotent: a table that an earlier run wrote is recognised by its
 * UUID.
 */
export async function prepareCarrier(
  carrier: DesiredCarrier,
  bound: BoundDisks,
  deps: CarrierDeps,
): Promise<void> {
  const present = await readTable(carrier.path, deps);
  if (present?.id !== carrier.table)
    await confirmDisk(bound, { path: carrier.path, erases: false }, deps.reader);
  else if (carrier.action !== "append") return;
  switch (carrier.action) {
    case "append":
      if (present !== undefined && allOurs(present)) return;
      throw new MicrocephError(
        "DISK_IN_USE",
        `${carrier.path} now has partitions that MicroCeph Mesh did not create`,
      );
    case "reset": {
      const device = await deps.guard.toWipe(carrier.path);
      await confirmDisk(bound, { path: carrier.path, erases: true }, deps.reader);
      await deps.wipe(device);
      break;
    }
    case "new":
      break;
  }
  await writeEmptyTable(await deps.guard.toFill(carrier.path), carrier.table, deps);
}

/**
 * Resolves an OSD's WAL or database to a stable path. A partition is first created and registered with the kernel.
 * Idempotent.
 */
export async function prepareAux(
  kind: AuxKind,
  osd: DesiredOsd,
  aux: DesiredAux | null,
  deps: CarrierDeps,
): Promise<OsdAux | null> {
  if (aux === null) return null;
  if (aux.kind === "device") {
    return { path: aux.path, partition: null, backingFile: (await deps.inspect(aux.path)).backingFile };
  }
  const { carrier, uuid, number, start, bytes } = aux;
  const name = `microceph ${kind} ${osd.uuid.slice(0, 8)}`;
  await makePartition(
    await deps.guard.toPartition(carrier),
    { kind, uuid, name, number, start, bytes },
    deps,
  );
  const { backingFile } = await deps.inspect(carrier);
  return { path: await partitionPath(carrier, uuid, deps), partition: { carrier, uuid }, backingFile };
}

/** Deletes the partitions of an OSD whose creation has failed. */
export async function removeAuxPartitions(osd: DesiredOsd, deps: CarrierDeps): Promise<void> {
  for (const aux of [osd.wal, osd.db]) {
    if (aux?.kind !== "partition") continue;
    await deletePartition(await deps.guard.toPartition(aux.carrier), aux.uuid, deps);
  }
}

/** The lock keys of the disks that carry an OSD's partitions. */
export function carrierKeys(osd: DesiredOsd): string[] {
  return [osd.wal, osd.db].flatMap((aux) => (aux?.kind === "partition" ? [aux.carrier] : []));
}
