import { createHash } from "node:crypto";
import { open, readFile } from "node:fs/promises";
import { diskTimeoutMs, readInTurn } from "#ceph/disks/device-reads.ts";
import { type BlockDevice, systemRoots } from "#ceph/disks/inventory.ts";
import { runProgram } from "#process/run-program.ts";

export interface FileSystem {
  readonly device: BlockDevice;
  readonly uuid: string;
  readonly type: string;
  readonly label: string;
}

export interface DiskContents {
  /**
   * Identifies the disk together with its contents. The serial number alone would not do, because many USB enclosures
   * report their own number for every disk, and because a disk can receive backups after it was chosen for erasure.
   */
  readonly id: string;
  /** The type and UUID of the partition table and of each file system. */
  readonly signatures: readonly string[];
  /** Changes when the disk is connected again or the host restarts; null if the kernel does not report it. */
  readonly connection: string | null;
  /** The file system that can hold the backups; null if there is none. */
  readonly fileSystem: FileSystem | null;
  /** Every partition but the one with that file system, such as `sdb2 (crypto_LUKS)`. */
  readonly otherPartitions: readonly string[];
}
export type DiskIdentity = Pick<DiskContents, "id" | "signatures" | "connection">;

const usableTypes = ["ext2", "ext3", "ext4", "xfs", "btrfs", "exfat", "ntfs", "vfat"];
/** This range contains the superblocks of ext4 and btrfs, which change with every mount. */
const sampleBytes = 128 * 1024;
/** The forms of a UUID in Linux's file systems, in FAT and exFAT, and in NTFS, as blkid prints them. */
export const uuidPattern =
  "(?:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9A-F]{4}-[0-9A-F]{4}|[0-9A-F]{16})";

/** The tags that blkid finds on the device itself. blkid exits with 2 if it finds none, and with 8 if they conflict. */
export async function tagsOf({ path }: BlockDevice): Promise<Readonly<Record<string, string>>> {
  const { stdout } = await readInTurn(path, () =>
    runProgram("blkid", ["--probe", "--output", "export", path], {
      deadlineMs: diskTimeoutMs,
      okCodes: [0, 2, 8],
    }),
  );
  const tags = [...stdout.matchAll(/^(\w+)=(.*)$/gm)];
  return Object.fromEntries(tags.map(([, name, value = ""]) => [name, value.replace(/\\(.)/g, "$1")]));
}

function sampleOf({ path }: BlockDevice): Promise<Buffer> {
  return readInTurn(path, async () => {
    await using file = await open(path);
    return (await file.read(Buffer.alloc(sampleBytes), 0, sampleBytes, 0)).buffer;
  });
}

async function connectionOf({ name }: BlockDevice): Promise<string | null> {
  const files = [`${systemRoots.proc}/sys/kernel/random/boot_id`, `${systemRoots.sys}/${name}/diskseq`];
  return Promise.all(files.map((file) => readFile(file, "utf8"))).then(
    (texts) => texts.map((text) => text.trim()).join(" "),
    () => null,
  );
}

/** Reads a disk and its partitions. `devices` are all block devices of this node. */
export async function contentsOf(disk: BlockDevice, devices: readonly BlockDevice[]): Promise<DiskContents> {
  const partitions = devices.filter(({ name }) => disk.partitions.includes(name));
  // Only the largest partition counts, because a disk from a Mac or from Windows also has a small one for booting.
  const largest = partitions.toSorted((a, b) => b.bytes - a.bytes)[0] ?? disk;
  const hash = createHash("sha256").update(
    JSON.stringify([disk.backingFile ?? disk.stablePath, disk.model, disk.bytes]),
  );
  const signatures: string[] = [];
  const otherPartitions: string[] = [];
  let fileSystem: FileSystem | null = null;
  for (const device of [disk, ...partitions]) {
    const { TYPE: type = "", UUID: uuid = "", LABEL: label = "", PTTYPE, PTUUID } = await tagsOf(device);
    if (type !== "") signatures.push(`${type} ${uuid}`);
    if (PTTYPE !== undefined) signatures.push(`${PTTYPE} ${PTUUID}`);
    hash.update(await sampleOf(device));
    if (device === largest && usableTypes.includes(type) && new RegExp(`^${uuidPattern}$`).test(uuid))
      fileSystem = { device, uuid, type, label: label.replace(/[^\x20-\x7e]/g, "?").slice(0, 40) };
    else if (device !== disk) otherPartitions.push(`${device.name} (${type || "unknown contents"})`);
  }
  const id = hash.update(signatures.join()).digest("hex").slice(0, 8);
  return { id, signatures, connection: await connectionOf(disk), fileSystem, otherPartitions };
}

/**
 * Whether the disk that is connected now is still the disk that the owner agreed to erase.
 * @param hasBegun whether an interrupted attempt may already have changed the contents
 */
export function mayErase(permitted: DiskIdentity, present: DiskIdentity, hasBegun: boolean): boolean {
  if (present.id === permitted.id) return true;
  const hasStayedConnected = permitted.connection !== null && present.connection === permitted.connection;
  return (
    hasBegun && hasStayedConnected && present.signatures.every((one) => permitted.signatures.includes(one))
  );
}
