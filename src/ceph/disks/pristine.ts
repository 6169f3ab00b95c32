import { Buffer } from "node:buffer";
import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { describeLabel, labelBytes, labelKind, parseBluestoreLabel } from "./bluestore-label.ts";
import { type Content, signatureIn, signatureOffsets } from "./signature.ts";
import { withoutMark } from "./zeroing/mark.ts";

const sampleBytes = 512;

/**
 * The byte offsets at which a device is sampled to see whether it is empty. Partition tables and file systems begin at
 * these offsets. MicroCeph uses the same offsets.
 */
const sampleOffsets = [0, 512, 1024, 2048, 4096, 64 * 1024, 1024 * 1024];

/**
 * Describes a device's content from samples at its start and end; undefined if all samples are zero. The device
 * is opened read-only.
 */
export async function contentOf(path: string, bytes: number): Promise<Content | undefined> {
  await using device = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const inside = (offset: number): boolean => offset + sampleBytes <= bytes;
  const offsets = [...sampleOffsets.filter(inside), bytes - sampleBytes];
  const samples = new Map<number, Buffer>();
  let first: number | undefined;
  for (const offset of offsets) {
    const sample = await readContent(device, offset);
    samples.set(offset, sample);
    if (first === undefined && sample.some((byte) => byte !== 0)) first = offset;
  }
  if (first === undefined) return undefined;
  for (const offset of signatureOffsets.filter(inside)) {
    if (!samples.has(offset)) samples.set(offset, await readAt(device, offset));
  }
  const label = parseBluestoreLabel(await readAt(device, 0, labelBytes));
  if (label !== undefined)
    return { kind: labelKind(label), text: `an OSD (BlueStore): ${describeLabel(label)}` };
  return signatureIn(samples) ?? { kind: "unknown", text: `data at byte ${first}` };
}

export async function readAt(device: FileHandle, offset: number, length = sampleBytes): Promise<Buffer> {
  const buffer = Buffer.alloc(length);
  const { bytesRead } = await device.read(buffer, 0, length, offset);
  return buffer.subarray(0, bytesRead);
}

async function readContent(device: FileHandle, offset: number, length?: number): Promise<Buffer> {
  const bytes = await readAt(device, offset, length);
  return offset === 0 ? withoutMark(bytes) : bytes;
}

const endBytes = 1024 * 1024;
const zeros = Buffer.alloc(endBytes);

/** Whether the first and the last MiB contain only zeros, so that no tool can find a signature there. */
export async function hasEmptyEnds(path: string, bytes: number): Promise<boolean> {
  await using device = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  for (const offset of [0, Math.max(0, bytes - endBytes)]) {
    const end = await readContent(device, offset, Math.min(endBytes, bytes));
    if (!end.equals(zeros.subarray(0, end.length))) return false;
  }
  return true;
}
