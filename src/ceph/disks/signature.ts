import type { Buffer } from "node:buffer";

/** The samples that were read from a device: 512 bytes at each offset. */
export type Samples = ReadonlyMap<number, Buffer>;

/** The kinds of content that can be a part of a cluster's data. An encrypted OSD shows only its LUKS header. */
export const clusterDataKinds = ["osd", "db", "wal", "luks", "backup"] as const;

/** What a device holds. */
export interface Content {
  /** A `volume-member` belongs to LVM or to a RAID array. `unknown` is data without a known signature. */
  readonly kind:
    | (typeof clusterDataKinds)[number]
    | "partition-table"
    | "volume-member"
    | "unknown"
    | "other";
  /** A description for the operator, such as `swap space` or `data at byte 512`. */
  readonly text: string;
}

/** The label of the ext4 file system that the daemon creates on a backup disk. */
export const backupLabel = "microceph-backup";

interface Magic {
  readonly what: string;
  /** The default is `other`. */
  readonly kind?: Content["kind"];
  /** The offset of the sample, the offset within the sample, and the expected bytes. */
  readonly sample: number;
  readonly at: number;
  readonly bytes: string;
}

/**
 * The magic numbers in the order in which they are tested, with whole-disk formats first. The offsets are from
 * each format's documentation.
 */
const magics: readonly Magic[] = [
  { what: "an OSD (BlueStore)", kind: "osd", sample: 0, at: 0, bytes: "bluestore block device" },
  { what: "an encrypted device (LUKS)", kind: "luks", sample: 0, at: 0, bytes: "LUKS\xba\xbe" },
  { what: "an LVM physical volume", kind: "volume-member", sample: 512, at: 0, bytes: "LABELONE" },
  { what: "a GPT partition table", kind: "partition-table", sample: 512, at: 0, bytes: "EFI PART" },
  { what: "a GPT partition table", kind: "partition-table", sample: 4096, at: 0, bytes: "EFI PART" },
  { what: "an xfs file system", sample: 0, at: 0, bytes: "XFSB" },
  {
    what: "a file system for backups, which may be the only copy of a cluster's data",
    kind: "backup",
    sample: 1024,
    at: 120,
    bytes: backupLabel,
  },
  { what: "an ext2, ext3 or ext4 file system", sample: 1024, at: 56, bytes: "\x53\xef" },
  { what: "a btrfs file system", sample: 65_536, at: 64, bytes: "_BHRfS_M" },
  { what: "a member of a RAID array", kind: "volume-member", sample: 4096, at: 0, bytes: "\xfc\x4e\x2b\xa9" },
  { what: "swap space", sample: 3584, at: 502, bytes: "SWAPSPACE2" },
  { what: "an ntfs file system", sample: 0, at: 3, bytes: "NTFS    " },
  { what: "a FAT file system", sample: 0, at: 82, bytes: "FAT32   " },
  { what: "a FAT file system", sample: 0, at: 54, bytes: "FAT16   " },
  { what: "an MBR partition table", kind: "partition-table", sample: 0, at: 510, bytes: "\x55\xaa" },
];

/** The offsets of the samples that these magic numbers need. */
export const signatureOffsets: readonly number[] = [...new Set(magics.map(({ sample }) => sample))];

/** What a device holds, by its magic numbers; undefined when none is known. */
export function signatureIn(samples: Samples): Content | undefined {
  const found = magics.find(({ sample, at, bytes }) => {
    const buffer = samples.get(sample);
    return buffer?.toString("latin1", at, at + bytes.length) === bytes;
  });
  return found && { kind: found.kind ?? "other", text: found.what };
}
