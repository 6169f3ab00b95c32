import type { Buffer } from "node:buffer";
import { constants } from "node:fs";
import { open } from "node:fs/promises";
import { type BluestoreLabel, labelBytes, labelOffsets, parseBluestoreLabel } from "./bluestore-label.ts";
import { readInTurn } from "./device-reads.ts";
import { readAt } from "./pristine.ts";
import { markIn } from "./zeroing/mark.ts";

/** The UUIDs by which the devices of one OSD can be identified. */
export interface OwnStore {
  /** The OSD's UUID, as it appears in BlueStore's label. */
  readonly uuid: string;
  /** UUIDs of the LUKS headers of this OSD, where it is encrypted. */
  readonly luks: readonly string[];
}

/** The identity that was read from a device. */
export interface StoreIdentity {
  readonly label: BluestoreLabel | null;
  /** True if only a backup copy of the label was found, and the start of the device is empty or unrecognised. */
  readonly isCopy: boolean;
  /** The UUID of the device's LUKS header; null if the device has no such header. */
  readonly luks: string | null;
  /** The ID in the mark of a device that is being zeroed. */
  readonly mark?: string;
}

/** The identity of a device that has no label or LUKS header, or that was not read. */
export const unidentified: StoreIdentity = { label: null, isCopy: false, luks: null };

/** LUKS1 and LUKS2 have the UUID at the same offset (LUKS1 specification, 2.3; LUKS2 specification, 2.2). */
const luksMagic = "LUKS\xba\xbe";
const luksUuid = { at: 168, length: 40 };
const uuidText = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** The UUID from the first bytes of a device; null if they are not a LUKS header. */
export function parseLuksUuid(bytes: Buffer): string | null {
  if (bytes.toString("latin1", 0, luksMagic.length) !== luksMagic) return null;
  const text = bytes.toString("latin1", luksUuid.at, luksUuid.at + luksUuid.length);
  const uuid = text.split("\0")[0]?.toLowerCase() ?? "";
  return uuidText.test(uuid) ? uuid : null;
}

/** Reads a device's identity. A missing or unreadable device is `unidentified`. Nothing is written. */
export async function identifyStore(path: string): Promise<StoreIdentity> {
  try {
    return await readInTurn(path, () => readIdentity(path));
  } catch (error) {
    // Any system error counts as an unreadable device, because failing disks return many different error codes. This is
    // safe: an unidentified device is neither erased nor linked to an OSD.
    if ((error as NodeJS.ErrnoException).code !== undefined) return unidentified;
    throw error;
  }
}

/** Like `identifyStore`, for a caller that is already inside `readInTurn`. I/O errors are thrown. */
export async function readIdentity(path: string): Promise<StoreIdentity> {
  await using device = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const start = await readAt(device, 0, labelBytes);
  const label = parseBluestoreLabel(start);
  if (label !== undefined) return { ...unidentified, label };
  const luks = parseLuksUuid(start);
  if (luks !== null) return { ...unidentified, luks };
  const mark = markIn(start);
  if (mark !== null) return { ...unidentified, mark };
  for (const place of labelOffsets) {
    const copy = parseBluestoreLabel(await readAt(device, place, labelBytes));
    if (copy !== undefined) return { ...unidentified, label: copy, isCopy: true };
  }
  return unidentified;
}

/**
 * Whether the start of a device has this OSD's label or LUKS header. A backup label does not count, because the
 * device may have been reused since.
 */
export function isOwn({ label, isCopy, luks }: StoreIdentity, { uuid, luks: headers }: OwnStore): boolean {
  return (label !== null && !isCopy && label.osdUuid === uuid) || (luks !== null && headers.includes(luks));
}
