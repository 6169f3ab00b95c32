import { randomUUID } from "node:crypto";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { identifyDisk, listingOf } from "../../disks/disk-identity.ts";
import { statDisk, wipeDisk } from "../../disks/disks.ts";
import type { DiskRoots } from "../../disks/inventory.ts";
import { luksErase } from "../../disks/luks.ts";
import { identifyStore, type OwnStore } from "../../disks/store-identity.ts";
import type { WritableDevice } from "../../disks/writable-device.ts";
import { markText } from "../../disks/zeroing/mark.ts";
import { zeroBehindLabel, zeroFile } from "../../disks/zeroing/zero-task.ts";
import { contains, liesOn, type Zeroing, type Zeroings } from "../../disks/zeroing/zeroings.ts";
import type { DaemonDeps } from "../deps.ts";
import { listLocalOsds } from "./osd.ts";
import { osdParts } from "./osd-parts.ts";

export interface EraseTools {
  readonly zeroings: Zeroings;
  readonly roots: DiskRoots;
  readonly signal: AbortSignal;
  /** Whether the removal of this OSD has probably ended already, so that its result cannot report a failure. */
  readonly isLate?: (uuid: string) => boolean;
}
type EraseDeps = Pick<DaemonDeps, "guard" | "run"> & EraseTools;

/** One device or file of a purged OSD. */
export interface PurgedPart extends Pick<Zeroing, "uuid" | "part" | "path"> {
  readonly osd: number;
  /** A `partition` was created for this OSD, and is deleted with it. */
  readonly kind: "device" | "partition" | "file";
  readonly isEncrypted: boolean;
}

/** What the kernel reports for a device that fails or refuses writes. */
const writeErrors = ["EIO", "EROFS", "EPERM", "ENOSPC", "ENXIO", "ENODEV", "ENODATA", "EREMOTEIO"];

/**
 * Erases a part, but only if it still holds its OSD. A file or a partition is zeroed at once, because it is deleted next.
 * Any other device is marked for the zeroing job. If the data stays readable, a record says why. Idempotent.
 * @returns false if the part cannot be read or written
 */
export async function erasePart(deps: EraseDeps, purged: PurgedPart, own: OwnStore): Promise<boolean> {
  const { zeroings } = deps;
  const { kind, isEncrypted, ...named } = purged;
  const record = (fields: Pick<Zeroing, "state"> & Partial<Zeroing>): Zeroing => ({
    ...{ id: randomUUID(), ...named, device: null, doneBytes: 0 },
    ...fields,
  });
  // The purge has deleted the key of an encrypted device, but plain data of an earlier OSD may lie below the encryption.
  const isPlain =
    !isEncrypted || zeroings.all.some((one) => one.state === "reused" && liesOn(one, named.path));
  const isUnexpected = deps.isLate?.(named.uuid) === true;
  const giveUp = async (reason: string): Promise<void> =>
    isPlain ? zeroings.add(record({ state: "stopped", reason, isUnexpected })) : undefined;
  const isRecorded = zeroings.all.some(({ uuid, part }) => uuid === named.uuid && part === named.part);
  let device: WritableDevice | null = null;
  try {
    if (kind === "file") {
      if (isRecorded) return true;
      await zeroFile(named.path, deps);
      await zeroings.add(record({ state: "zeroed" }));
      return true;
    }
    device = await deps.guard.toErase(named.path, own);
    if (device !== null) await eraseDevice(deps, device, purged, record);
    else if (!isRecorded) await giveUp("its label was missing, or another disk had its name");
    return true;
  } catch (error) {
    if (isMicrocephError(error, "NOT_FOUND")) {
      if (!isRecorded) await giveUp("it was not connected");
      return true;
    }
    const isRefusal = isMicrocephError(error, "DISK_FAULTY") || isMicrocephError(error, "DISK_CHANGED");
    if (!isRefusal && !writeErrors.includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    // An earlier attempt may have marked the device. Its record remains valid unless this attempt began to write.
    if (device !== null || !isRecorded)
      await giveUp(isRefusal ? messageOf(error) : `it cannot be written (${messageOf(error)})`);
    return false;
  }
}

async function eraseDevice(
  deps: EraseDeps,
  device: WritableDevice,
  { uuid, kind, path: formerPath }: PurgedPart,
  record: (fields: Pick<Zeroing, "state"> & Partial<Zeroing>) => Zeroing,
): Promise<void> {
  const { zeroings, roots } = deps;
  const { bytes } = device;
  const isLuks = (await identifyStore(device.path)).luks !== null;
  // An encrypted OSD may have taken the device while it still had plain data of an earlier OSD.
  const mayHavePlainData = zeroings.all.some(
    (one) => one.state === "reused" && (one.device?.bytes === bytes || liesOn(one, formerPath)),
  );
  if (isLuks && (kind === "partition" || !mayHavePlainData)) return luksErase(deps, device);
  if (kind === "partition") {
    await zeroBehindLabel(device, uuid, deps);
    return zeroings.add(record({ state: "zeroed" }), () => wipeDisk(device, deps));
  }
  const { path, connection, serial } = await identifyDisk(device.path, listingOf(roots));
  const marked = record({ state: "marked", path, device: { connection, serial, bytes } });
  const mark = markText(marked.id);
  await zeroings.add(marked, () => (isLuks ? luksErase(deps, device, mark) : wipeDisk(device, deps, mark)));
}

/** Ends the notice about each reused device that an unencrypted part of an OSD now covers whole. Idempotent. */
export async function inheritZeroings(
  deps: Pick<DaemonDeps, "paths" | "run">,
  { zeroings, roots }: Pick<EraseTools, "zeroings" | "roots">,
): Promise<void> {
  const reused = zeroings.all.filter(({ state, isInherited }) => state === "reused" && !isInherited);
  if (reused.length === 0) return;
  for (const local of await listLocalOsds(deps)) {
    if (local.unreadable !== undefined) continue;
    const parts = await osdParts(deps, local.osd);
    const plain = [
      local.kind === "device" && !local.encrypted ? local.path : null,
      ...(["wal", "db"] as const).map((part) => (parts[part]?.encrypted ? null : local[part])),
    ];
    for (const path of plain.filter((one) => one !== null)) {
      try {
        const { bytes } = await statDisk(path, { roots, run: deps.run });
        const device = { ...(await identifyDisk(path, listingOf(roots))), bytes };
        for (const { id } of reused.filter((one) => contains(device, one)))
          await zeroings.update(id, ["reused"], { isInherited: true });
      } catch (error) {
        if (!isMicrocephError(error, "NOT_FOUND") && !isMicrocephError(error, "USAGE")) throw error;
      }
    }
  }
}
