import { Buffer } from "node:buffer";
import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { type BluestoreLabel, labelBytes, labelOffsets, parseBluestoreLabel } from "./bluestore-label.ts";
import { readInTurn } from "./device-reads.ts";

/** The store of an OSD, or a part of it, as its device tells it. */
export interface OwnStore {
  /** The OSD's uuid, as BlueStore's label has it. */
  readonly uuid: string;
  /** UUIDs of the LUKS headers of this OSD, where it is encrypted. */
  readonly luks: readonly string[];
}

/** What a device says of whose it is. */
export interface StoreIdentity {
  readonly label: BluestoreLabel | null;
  /** Only a copy of the label is left: the start of the device holds nothing that is known, or nothing at all. */
  readonly isCopy: boolean;
  /** UUID of its LUKS header. */
  readonly luks: string | null;
}

/** Of a device that does not say whose it is, or was not read. */
export const unidentified: StoreIdentity = { label: null, isCopy: false, luks: null };

/** Both versions have the UUID in the same place (LUKS1 specification, 2.3; LUKS2 specification, 2.2). */
const luksMagic = "LUKS\xba\xbe";
const luksUuid = { at: 168, length: 40 };
const uuidText = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** The UUID in the first bytes of a LUKS header; null when they are none. */
export function parseLuksUuid(bytes: Buffer): string | null {
  if (bytes.toString("latin1", 0, luksMagic.length) !== luksMagic) return null;
  const text = bytes.toString("latin1", luksUuid.at, luksUuid.at + luksUuid.length);
  const uuid = text.split("\0")[0]?.toLowerCase() ?? "";
  return uuidText.test(uuid) ? uuid : null;
}

/** Whose a device is by what stands on it; nobody's when it is gone or cannot be read. Nothing is written. */
export async function identifyStore(path: string): Promise<StoreIdentity> {
  try {
    return await readInTurn(path, () => readIdentity(path));
  } catch (error) {
    // Failing disks answer with many codes; what cannot be read says nothing, and is neither erased nor followed.
    if ((error as NodeJS.ErrnoException).code !== undefined) return unidentified;
    throw error;
  }
}

/** As `identifyStore`, for a caller that has its turn already. Throws what the device fails with. */
export async function readIdentity(path: string): Promise<StoreIdentity> {
  const device = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const start = await readAt(device, 0);
    const label = parseBluestoreLabel(start);
    if (label !== undefined) return { ...unidentified, label };
    const luks = parseLuksUuid(start);
    if (luks !== null) return { ...unidentified, luks };
    for (const place of labelOffsets) {
      const copy = parseBluestoreLabel(await readAt(device, place));
      if (copy !== undefined) return { ...unidentified, label: copy, isCopy: true };
    }
    return unidentified;
  } finally {
    await device.close();
  }
}

/** Whether a device bears the mark of this OSD at its start, where nothing else can have been written since. */
export function isOwn({ label, isCopy, luks }: StoreIdentity, { uuid, luks: headers }: OwnStore): boolean {
  return (label !== null && !isCopy && label.osdUuid === uuid) || (luks !== null && headers.includes(luks));
}

async function readAt(device: FileHandle, offset: number): Promise<Buffer> {
  const buffer = Buffer.alloc(labelBytes);
  const { bytesRead } = await device.read(buffer, 0, labelBytes, offset);
  return buffer.subarray(0, bytesRead);
}
