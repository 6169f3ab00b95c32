import { MicrocephError } from "#errors/microceph-error.ts";
import type { runProgram } from "#process/run-program.ts";
import { unavailability } from "./availability.ts";
import { describeLabel, labelKind } from "./bluestore-label.ts";
import { isOnRbd } from "./device-kinds.ts";
import { type LocatedOwner, osdsOn, type ReadDevice, relativesOf } from "./device-owners.ts";
import { diskTimeoutMs, readInTurn } from "./device-reads.ts";
import { type BlockDevice, type DiskRoots, isClaimed } from "./inventory.ts";
import { type PartitionRole, readPartitionRole } from "./partition-role.ts";
import { contentOf, hasEmptyEnds } from "./pristine.ts";
import type { Content } from "./signature.ts";
import { isOwn, type OwnStore, readIdentity, unidentified } from "./store-identity.ts";

/** The system access that disk checks need. `systemDeps` is the real system. */
export interface DiskDeps {
  readonly roots: DiskRoots;
  readonly run: typeof runProgram;
}

export interface Surroundings {
  /** All block devices of this node. */
  readonly devices: readonly BlockDevice[];
  readonly owners: readonly LocatedOwner[];
  /**
   * An OSD whose data may be on the device without counting as an obstacle, for example after an interrupted attempt to
   * create that OSD.
   */
  readonly own?: OwnStore;
}

export interface Judgement {
  /** The reasons why the device cannot become an OSD in its current state; empty if it can. */
  readonly reasons: readonly string[];
  /** True if only the device's content is in the way, so that a wipe would make it usable. */
  readonly wipeable: boolean;
  /** True if the device is busy or cannot be read, so that a later check may have another result. */
  readonly isTemporary: boolean;
  /** True if the device has a partition table. The caller must read that table to learn who owns the partitions. */
  readonly partitioned: boolean;
  /** Absent for a whole disk, and for a partition that was not read. */
  readonly role?: PartitionRole;
  /** The zeroing marks on the device and its partitions; absent if there are none. */
  readonly marks?: readonly string[];
}

interface Reading {
  readonly claimed: boolean;
  readonly self: ReadDevice;
  readonly parts: readonly ReadDevice[];
  readonly role: PartitionRole | undefined;
}

/**
 * Decides whether a device may be written to. The list of disks, `disk add` and the guard before each write all
 * use this function. It only reads. `readTimeoutMs` limits how long the device may take to answer.
 */
export async function judge(
  device: BlockDevice,
  { devices, owners, own }: Surroundings,
  deps: DiskDeps,
  { readTimeoutMs, leastBytes }: { readonly readTimeoutMs: number; readonly leastBytes: number },
): Promise<Judgement> {
  const others = owners.filter(({ uuid }) => uuid !== own?.uuid);
  const { partitions, beneath } = relativesOf(device, devices);
  const judged = (found: Parameters<typeof unavailability>[1]): Judgement => ({
    ...unavailability(device, found, leastBytes),
    partitioned: device.partitions.length > 0 || found.content?.kind === "partition-table",
  });
  const unread = (one: BlockDevice): ReadDevice => ({ device: one, store: unidentified, content: null });
  const onRecord = osdsOn(unread(device), { partitions: partitions.map(unread), beneath }, others);
  const found = { osds: onRecord, claimed: false, content: null, isOnRbd: false, unreadable: null };
  if (isOnRbd(device, devices)) return judged({ ...found, isOnRbd: true });
  // A device that is unusable anyway is not read, which avoids another request to a disk that may hang.
  if (onRecord.length > 0 || device.usedBy.length > 0 || device.bytes < leastBytes) return judged(found);
  const read = async (): Promise<Reading> => {
    const claimed = await isClaimed(device.path);
    const self = await readDevice(device, deps);
    const parts: ReadDevice[] = [];
    for (const part of partitions) parts.push(await readDevice(part, deps));
    // An OSD that already has a partition keeps it, and can erase it, whatever the partition's type is.
    const needsRole = device.partOf !== null && own === undefined;
    const role = needsRole ? await readPartitionRole(device, devices, deps) : undefined;
    return { claimed, self, parts, role };
  };
  const result = await readInTurn(device.path, read, readTimeoutMs).catch(
    ({ code }: NodeJS.ErrnoException) =>
      code === "ETIMEDOUT"
        ? "cannot be read yet, because it did not answer in time; if it is only busy or spinning up, try again"
        : "cannot be read",
  );
  if (typeof result === "string") return judged({ ...found, unreadable: result });
  const { claimed, self, parts, role } = result;
  const marks = [self, ...parts].flatMap(({ store }) => store.mark ?? []);
  const judgement = judged({
    ...found,
    osds: osdsOn(self, { partitions: parts, beneath }, others),
    // The zeroing job holds a marked device. The guard ends that job, and then checks the claim again.
    claimed: claimed && marks.length === 0,
    ...(role?.kind === "system" && { systemUse: role.reason }),
    content: own !== undefined && isOwn(self.store, own) ? null : self.content,
  });
  return { ...judgement, ...(role && { role }), ...(marks.length > 0 && { marks }) };
}

/** Reads the identity and the content of a device. Call it inside `readInTurn`. I/O errors are thrown. */
export async function readDevice(device: BlockDevice, deps: DiskDeps): Promise<ReadDevice> {
  const { path, bytes } = device;
  const store = await readIdentity(path);
  const found = await contentOf(path, bytes);
  const isKnown = found !== undefined && found.kind !== "unknown";
  // A disk that has only a backup copy of its label still counts as holding its OSD, because
  // `ceph-bluestore-tool repair` can restore the label at the start of the disk.
  if (store.label !== null && store.isCopy && !isKnown) {
    const text = `an OSD (BlueStore) whose label at the start of the disk is missing: ${describeLabel(store.label)}`;
    return { device, store, content: { kind: labelKind(store.label), text } };
  }
  // blkid is skipped if both ends of the disk contain only zeros. Reading the two ends is faster than starting a blkid
  // process for each disk.
  const isEmpty = found === undefined && (await hasEmptyEnds(path, bytes));
  // The unwritten sectors of a LUKS mapping decrypt to noise, so only a signature counts as content there.
  const unknown = device.isLuksMapping ? undefined : found;
  const content = isEmpty || isKnown ? found : ((await signatureOf(path, deps)) ?? unknown);
  return { device, store, content: content ?? null };
}

/**
 * The signature that blkid finds. blkid exits with 8 if it finds several conflicting signatures. It exits with 2 if it
 * finds none, but also after an error, which names the device.
 */
async function signatureOf(path: string, deps: DiskDeps): Promise<Content | undefined> {
  const { exitCode, stdout, stderr } = await deps.run("blkid", ["--probe", "--output", "export", path], {
    deadlineMs: diskTimeoutMs,
    okCodes: [0, 2, 8],
  });
  if (exitCode === 2 && stderr.includes(path)) throw new MicrocephError("DISK_FAULTY", stderr.trim());
  if (exitCode === 2) return undefined;
  if (exitCode === 8) return { kind: "other", text: "several signatures" };
  // For a partition, blkid also prints its entry in the partition table, which does not count as content.
  const found = stdout
    .split("\n")
    .filter((line) => line !== "" && !/^(?:DEVNAME|PART_ENTRY_[A-Z]+)=/.test(line));
  if (found.length === 0) return undefined;
  const type = /^(?:TYPE|PTTYPE)=([A-Za-z0-9_-]{1,40})$/m.exec(stdout)?.[1];
  if (type === undefined) return { kind: "other", text: "a signature" };
  // blkid also finds the second header of a LUKS2 device whose first header is damaged.
  if (type === "crypto_LUKS") return { kind: "luks", text: "an encrypted device (LUKS)" };
  const isVolumeMember = type === "linux_raid_member" || type.startsWith("LVM");
  return { kind: isVolumeMember ? "volume-member" : "other", text: descriptions[type] ?? type };
}

/** Readable descriptions for the obscure type names of `blkid`. */
const descriptions: Readonly<Record<string, string>> = {
  linux_raid_member: "a member of a RAID array",
  zfs_member: "a member of a ZFS pool",
  LVM2_member: "an LVM physical volume",
};
