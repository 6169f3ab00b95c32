/** The sizes of an OSD as its host sees them. */
export interface StoreSize {
  /** The size for which BlueStore is formatted. Like Ceph's figure, it includes a separate DB device. */
  readonly storeBytes: number;
  /** By how much the main device has been enlarged since; 0 if by less than `leastAddedBytes`. */
  readonly addedBytes: number;
  /** True if the store has data beyond its recorded end, so that it must never be expanded. */
  readonly refused: boolean;
}

/** A smaller enlargement is not worth a restart. */
export const leastAddedBytes = 64 * 2 ** 20;

/** The Ceph versions on which test/long/store-expansion.test.ts has passed. No other version expands a store. */
export const expandingVersions: readonly string[] = ["20.2.4"];

/** Why a restart of the OSD would not expand its store; null if it would. */
export function expansionObstacle({ refused }: StoreSize, cephVersion: string): string | null {
  if (refused) return "an expansion would destroy data that Ceph wrote beyond the former end of the disk";
  if (expandingVersions.includes(cephVersion)) return null;
  return `the expansion tool of Ceph ${cephVersion} is not known to be safe`;
}

interface Usage {
  readonly sizeBytes: number;
  readonly usedBytes: number;
  readonly dataBytes: number;
}

/** The added space that Ceph counts as used, because the OSD has started on the enlarged device without an expansion. */
export function miscountedBytes({ storeBytes, addedBytes }: StoreSize, osd: Usage): number {
  const seen = Math.min(addedBytes, osd.sizeBytes - storeBytes);
  // An OSD on an SSD finds the added space by itself when it rebuilds its allocation map after a power cut.
  return seen >= leastAddedBytes && seen <= osd.usedBytes - osd.dataBytes ? seen : 0;
}

/** The added space that the OSD cannot use until its store is expanded. */
export function unusableBytes(size: StoreSize, osd: Usage): number {
  const unseen = Math.min(size.addedBytes, size.storeBytes + size.addedBytes - osd.sizeBytes);
  return miscountedBytes(size, osd) + (unseen >= leastAddedBytes ? unseen : 0);
}
