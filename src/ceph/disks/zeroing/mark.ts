import type { Buffer } from "node:buffer";

/**
 * The text that replaces the label of a purged OSD until its device is zero. It is shorter than the 60 bytes that
 * BlueStore skips when it reads a label, so a marked device also looks empty to Ceph.
 */
export const markText = (id: string): string => `microceph zeroing\n${id}\n`;

const markedSector = /^microceph zeroing\n([0-9a-f-]{36})\n\0+$/;

/** The ID of the mark in the first bytes of a device; null if the first sector holds anything else. */
export function markIn(start: Buffer): string | null {
  return markedSector.exec(start.toString("latin1", 0, 512))?.[1] ?? null;
}

/** Removes a mark from the first bytes of a device, because a marked device counts as empty. */
export function withoutMark(start: Buffer): Buffer {
  return markIn(start) === null ? start : start.fill(0, 0, 512);
}
