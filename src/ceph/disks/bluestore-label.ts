import type { Buffer } from "node:buffer";

/** The size of the label at the start of a device (BDEV_LABEL_BLOCK_SIZE in Ceph). */
export const labelBytes = 4096;

/**
 * The byte offsets at which Ceph 20 stores further copies of the label, if the device is large enough
 * (bdev_label_positions).
 */
export const labelOffsets: readonly number[] = [1, 10, 100, 1000].map((count) => count * 1024 ** 3);

/**
 * The label that BlueStore writes at the start of each device of an OSD. It also contains the OSD's key, which
 * is deliberately not returned.
 */
export interface BluestoreLabel {
  readonly osdUuid: string;
  /** `main`, or `bluefs wal` or `bluefs db` for a separate device. */
  readonly part: string;
  /**
   * The cluster's fsid and the OSD's ID. Both are null on WAL and DB devices, and on a device whose OSD has not been
   * created completely.
   */
  readonly cephFsid: string | null;
  readonly osd: number | null;
}

const uuidText = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
/** The length of the first two lines: `bluestore block device`, and the UUID. */
const headLength = 60;
/**
 * The length of the encoding header: the version, the oldest compatible version and the length (ENCODE_START in
 * Ceph).
 */
const frameLength = 6;
const maxEntries = 64;

/**
 * Parses the label in the first bytes of a device (bluestore_bdev_label_t in Ceph); undefined if there is no
 * valid label. A disk's content is untrusted, so every length is checked and only values of the expected form
 * are returned.
 */
export function parseBluestoreLabel(bytes: Buffer): BluestoreLabel | undefined {
  const [title, osdUuid = ""] = bytes.toString("latin1", 0, headLength).split("\n");
  if (title !== "bluestore block device" || !uuidText.test(osdUuid)) return undefined;
  try {
    const start = headLength + frameLength;
    const end = start + bytes.readUInt32LE(headLength + 2);
    if (end > bytes.length) return undefined;
    const body = bytes.subarray(start, end);
    if (body.toString("hex", 0, 16) !== osdUuid.replaceAll("-", "")) return undefined;
    // Skip the UUID (16 bytes), the size and the creation time (8 bytes each).
    let at = 32;
    const text = (): string => {
      const length = body.readUInt32LE(at);
      if (at + 4 + length > body.length)
        throw new RangeError("a field extends past the end of the BlueStore label");
      at += 4 + length;
      return body.toString("latin1", at - length, at);
    };
    const part = text();
    const count = body.readUInt32LE(at);
    if (count > maxEntries || !/^[a-z ]{1,32}$/.test(part)) return undefined;
    at += 4;
    const meta = new Map<string, string>();
    for (let n = 0; n < count; n += 1) {
      const name = text();
      meta.set(name, text());
    }
    const fsid = meta.get("ceph_fsid") ?? "";
    const whoami = meta.get("whoami") ?? "";
    return {
      osdUuid,
      part,
      cephFsid: uuidText.test(fsid) ? fsid : null,
      osd: /^[0-9]{1,9}$/.test(whoami) ? Number(whoami) : null,
    };
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

export function labelKind({ part }: BluestoreLabel): "osd" | "db" | "wal" {
  return ({ "bluefs wal": "wal", "bluefs db": "db" } as const)[part] ?? "osd";
}

/** Describes the OSD of a label, as in `osd.3 of the Ceph cluster …`. */
export function describeLabel(label: BluestoreLabel): string {
  const { osdUuid, cephFsid, osd } = label;
  if (osd !== null && cephFsid !== null) return `osd.${osd} of the Ceph cluster ${cephFsid}`;
  const what = { wal: "the WAL of ", db: "the DB of ", osd: "" }[labelKind(label)];
  return `${what}the OSD with the uuid ${osdUuid}`;
}
