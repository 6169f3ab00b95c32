import type { PartitionTable } from "#ceph/disks/partitions.ts";

const mib = 2 ** 20;

/** Disks are sold in decimal units, so these two limits are decimal. */
export const leastDiskBytes = 30e9;
const systemLimitBytes = 64e9;

/** A smaller remainder of the disk stays unused. */
const leastDataBytes = 1024 * mib;

export interface PlannedPartition {
  readonly name: string;
  /** The GUID of the partition's type. */
  readonly type: string;
  readonly start: number;
  readonly bytes: number;
}

export const efiPartition: PlannedPartition = {
  name: "microceph-efi",
  type: "c12a7328-f81f-11d2-ba4b-00a0c93ec93b",
  start: mib,
  bytes: 512 * mib,
};

const system = {
  name: "microceph-system",
  type: "4f68bce3-e8cd-4db1-96e7-fbcaf984b709",
  start: efiPartition.start + efiPartition.bytes,
};

export const systemNumber = 2;

/** `disk list` offers only partitions of the type "Linux filesystem". */
const data = { name: "microceph-data", type: "0fc63daf-8483-4772-8e79-3d69d8477de4" };

/**
 * The first sector of a disk, and later of its EFI partition, holds this mark until the installation is complete.
 * Writing the mark therefore also removes the old boot loader.
 */
export const markSector: string = "MicroCeph Mesh: unfinished installation\n".padEnd(512, "\0");

/** The partitions of a new table. What the system does not need becomes a partition for data. */
export function planPartitions(diskBytes: number): PlannedPartition[] {
  const wholeMib = (bytes: number): number => bytes - (bytes % mib);
  // The last MiB holds the backup of the table.
  const end = wholeMib(diskBytes) - mib;
  const systemEnd = Math.min(end, wholeMib(systemLimitBytes));
  const rest = { ...data, start: systemEnd, bytes: end - systemEnd };
  return [
    efiPartition,
    { ...system, bytes: systemEnd - system.start },
    ...(rest.bytes >= leastDataBytes ? [rest] : []),
  ];
}

/** Whether the installer has written this table. The owner may have added partitions since. */
export function isOwnLayout({ partitions }: PartitionTable): boolean {
  return [efiPartition, system].every(({ name, type, start }, index) =>
    partitions.some(
      (one) => one.number === index + 1 && one.name === name && one.type === type && one.start === start,
    ),
  );
}

/** The input of `sfdisk` for a new table. */
export function tableScript(partitions: readonly PlannedPartition[]): string {
  const lines = partitions.map(
    ({ name, type, start, bytes }) =>
      `start=${start / mib}MiB, size=${bytes / mib}MiB, type=${type}, name=${name}`,
  );
  return ["label: gpt", ...lines, ""].join("\n");
}
