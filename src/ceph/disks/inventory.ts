import { constants } from "node:fs";
import { type FileHandle, lstat, open, readdir, readFile, realpath, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { ignoring } from "#files/if-present.ts";
import { type Mount, mountsIn, parseSwaps } from "./mounts.ts";

/** The system directories that are read. Tests use other directories. */
export interface DiskRoots {
  /**
   * `/sys/class/block`, which lists every block device of the kernel, including devices that this node cannot
   * access.
   */
  readonly sys: string;
  /** `/dev`: the devices that this node has. */
  readonly dev: string;
  /** `/proc` */
  readonly proc: string;
}

export const systemRoots: DiskRoots = { sys: "/sys/class/block", dev: "/dev", proc: "/proc" };

/** The device's bus if it is known, and otherwise its kind. A `volume` is a device-mapper device or a RAID array. */
export type DeviceType =
  | ("nvme" | "scsi" | "sata" | "usb" | "virtio" | "mmc" | "loop")
  | ("multipath" | "volume" | "partition" | "other");

/** A block device of this node: a disk, a partition or a volume. */
export interface BlockDevice {
  /** The kernel's name, `sda1`. */
  readonly name: string;
  /** `major:minor` */
  readonly device: string;
  /** The device node in /dev. */
  readonly path: string;
  /** A path that is stable across reboots (by-id, or else by-path). If there is none, this equals `path`. */
  readonly stablePath: string;
  /** The device's links in /dev/disk/by-id and /dev/disk/by-path; null if there is no such link. */
  readonly byId: string | null;
  readonly byPath: string | null;
  readonly bytes: number;
  readonly vendor: string;
  readonly model: string;
  readonly type: DeviceType;
  readonly rotational: boolean;
  readonly readOnly: boolean;
  /** Names of its partitions. */
  readonly partitions: readonly string[];
  /** For a partition, the name of its disk and its number; otherwise null. */
  readonly partOf: { readonly disk: string; readonly number: number } | null;
  /** The names of the devices beneath a volume. */
  readonly madeOf: readonly string[];
  /** The backing file of a loop device, as the kernel reports it; null for other devices. */
  readonly backingFile: string | null;
  /** Set if the kernel identifies the device as the open mapping of a LUKS volume. */
  readonly isLuksMapping?: true;
  /** Set if the device accepts only sequential writes, as a host-managed SMR disk or a zoned SSD does. */
  readonly isZoned?: true;
  /** The reasons why the device is in use; empty if it is not in use. */
  readonly usedBy: readonly string[];
}

/** The device-mapper UUID that cryptsetup gives a LUKS mapping: the version, the header's UUID and the name. */
const luksMappingUuid = /^CRYPT-LUKS[12]-[0-9a-f]{32}-./i;

/**
 * The block devices that the kernel knows and that have a device node in this node's /dev. Text from the kernel
 * is treated as untrusted: lengths are limited, and unprintable characters are dropped. `only` restricts the
 * list to one device number.
 */
export async function listBlockDevices(
  roots: DiskRoots = systemRoots,
  only: { readonly device?: string } = {},
): Promise<BlockDevice[]> {
  const [nodes, links, uses, names] = await Promise.all([
    deviceNodes(roots.dev),
    stableNames(roots.dev),
    deviceUses(roots),
    namesIn(roots.sys),
  ]);
  const read = async (name: string): Promise<BlockDevice | null> => {
    const directory = join(roots.sys, name);
    const device = await attribute(directory, "dev");
    if (only.device !== undefined && device !== only.device) return null;
    const path = nodes.get(device);
    const sectors = Number(await attribute(directory, "size"));
    if (path === undefined || !Number.isSafeInteger(sectors) || sectors <= 0) return null;
    const partitions = await partitionNames(directory, name);
    const usedBy = [
      ...uses.filter((use) => use.device === device).map(({ point }) => `is currently mounted at ${point}`),
      ...(await holdersOf(roots, name)),
    ];
    for (const partition of partitions) {
      const own = await attribute(join(directory, partition), "dev");
      usedBy.push(
        ...uses.filter((use) => use.device === own).map(({ point }) => `${partition} mounted at ${point}`),
        ...(await holdersOf(roots, `${name}/${partition}`)).map((use) => `${partition} ${use}`),
      );
    }
    const { byId = null, byPath = null } = links.get(await realpath(path).catch(() => path)) ?? {};
    return {
      name,
      device,
      path,
      stablePath: byId ?? byPath ?? path,
      byId,
      byPath,
      // sysfs counts in sectors of 512 bytes, whatever the device's own sector size is.
      bytes: sectors * 512,
      vendor: await vendorOf(directory),
      model: await modelOf(directory),
      type: await typeOf(directory, name),
      rotational: (await attribute(directory, "queue/rotational")) === "1",
      readOnly: (await attribute(directory, "ro")) === "1",
      partitions,
      partOf: await parentOf(directory),
      madeOf: (await namesIn(join(directory, "slaves"))).sort(),
      backingFile: (await attribute(directory, "loop/backing_file")) || null,
      ...(luksMappingUuid.test(await attribute(directory, "dm/uuid")) && { isLuksMapping: true }),
      ...((await attribute(directory, "queue/zoned")) === "host-managed" && { isZoned: true }),
      usedBy,
    };
  };
  // The devices are read in parallel, because a request must identify its disks quickly even on a busy host.
  return (await Promise.all(names.sort().map(read))).filter((device) => device !== null);
}

/** Whether a device is open exclusively in any namespace, for example by a mount, a mapping or swap. */
export async function isClaimed(path: string): Promise<boolean> {
  try {
    const file = await openClaimed(path, constants.O_RDONLY | constants.O_NONBLOCK);
    await file.close();
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EBUSY";
  }
}

/** The number of attempts to open a busy device, and the delay between them. */
const claimAttempts = 5;
const claimRetryMs = 50;

/**
 * Opens a block device exclusively. Disk scans, including our own, open a disk and its partitions exclusively
 * for a moment, so this retries briefly. Throws EBUSY if the device stays busy.
 */
export async function openClaimed(path: string, flags: number): Promise<FileHandle> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await open(path, flags | constants.O_EXCL);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EBUSY" || attempt === claimAttempts) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, claimRetryMs));
  }
}

/** Tolerates a path that leads to no device, or that the snap may not access. Any other error is thrown. */
export const ignoreAbsent: ReturnType<typeof ignoring> = ignoring(
  ...["ENOENT", "ENOTDIR", "ENODEV", "ELOOP", "ENAMETOOLONG", "ERR_INVALID_ARG_VALUE"],
  ...["EACCES", "EPERM"],
);

async function namesIn(directory: string): Promise<string[]> {
  return (await readdir(directory).catch(ignoreAbsent)) ?? [];
}

/** The text of a file in sysfs; empty if the device does not provide it. */
export async function attribute(directory: string, name: string): Promise<string> {
  const text = await readFile(join(directory, name), "utf8").catch(() => "");
  return text.slice(0, 4096).trim();
}

/**
 * The paths of the block device nodes, by `major:minor`. If a device has several nodes, the first by name is
 * used.
 */
async function deviceNodes(dev: string): Promise<Map<string, string>> {
  const nodes = new Map<string, string>();
  for (const directory of [dev, join(dev, "mapper")]) {
    for (const name of (await namesIn(directory)).sort()) {
      const path = join(directory, name);
      // Symbolic links are skipped, because their targets are listed too.
      const found = await lstat(path).catch(ignoreAbsent);
      if (!found?.isBlockDevice()) continue;
      const number = deviceNumber(found.rdev);
      nodes.getOrInsert(number, path);
    }
  }
  return nodes;
}

/** `major:minor` of a device number as Linux packs it (makedev(3)). */
export function deviceNumber(rdev: number): string {
  const major = (rdev >>> 8) & 0xfff;
  const minor = (rdev & 0xff) | ((rdev >>> 12) & 0xfff00);
  return `${major}:${minor}`;
}

interface StableNames {
  byId?: string;
  byPath?: string;
}

/** The stable names of each device, by its real path. */
async function stableNames(dev: string): Promise<Map<string, StableNames>> {
  const names = new Map<string, StableNames>();
  for (const kind of ["byId", "byPath"] as const) {
    const directory = join(dev, "disk", kind === "byId" ? "by-id" : "by-path");
    const links = (await namesIn(directory)).sort(
      // A name with the vendor and model is preferred to a WWN, because people can recognise it.
      (a, b) => Number(a.startsWith("wwn-")) - Number(b.startsWith("wwn-")) || (a < b ? -1 : 1),
    );
    for (const link of links) {
      if (link.startsWith("lvm-pv-uuid-") || link.startsWith("dm-uuid-")) continue;
      const path = join(directory, link);
      const target = await realpath(path).catch(() => undefined);
      if (target === undefined) continue;
      names.getOrInsert(target, {})[kind] ??= path;
    }
  }
  return names;
}

/** A device that is mounted. A swap device has `swap` as its mount point. */
type DeviceUse = Pick<Mount, "device" | "point">;

async function deviceUses(roots: DiskRoots): Promise<DeviceUse[]> {
  const read = async (name: string): Promise<string> =>
    (await readFile(join(roots.proc, name), "utf8").catch(ignoreAbsent)) ?? "";
  const mounts: DeviceUse[] = mountsIn(await read("self/mountinfo"));
  const swaps = parseSwaps(await read("swaps"));
  for (const path of swaps) {
    const found = await stat(path).catch(() => undefined);
    if (found?.isBlockDevice()) mounts.push({ device: deviceNumber(found.rdev), point: "swap" });
  }
  return mounts;
}

async function partitionNames(directory: string, name: string): Promise<string[]> {
  const names: string[] = [];
  for (const entry of await namesIn(directory)) {
    if (entry.startsWith(name) && (await attribute(join(directory, entry), "partition")) !== "") {
      names.push(entry);
    }
  }
  return names.sort();
}

/**
 * Describes the virtual devices that are built on top of a device (its `holders` in sysfs). Multipath, LVM and dm-crypt
 * devices are recognised by their device-mapper UUIDs.
 */
async function holdersOf(roots: DiskRoots, name: string): Promise<string[]> {
  const holders = await namesIn(join(roots.sys, name, "holders"));
  return Promise.all(
    holders.sort().map(async (holder) => {
      const uuid = await attribute(join(roots.sys, holder), "dm/uuid");
      const title = await attribute(join(roots.sys, holder), "dm/name");
      const shown = printable(title) || holder;
      if (uuid.startsWith("mpath-")) return `is a path of the multipath device ${shown}`;
      if (uuid.startsWith("LVM-")) return `is used by the LVM volume ${shown}`;
      if (uuid.startsWith("CRYPT-")) return `is used by the encrypted device ${shown}`;
      if (holder.startsWith("md")) return `is part of the array ${holder}`;
      return `held by ${holder}`;
    }),
  );
}

async function parentOf(directory: string): Promise<BlockDevice["partOf"]> {
  const number = Number(await attribute(directory, "partition"));
  if (!Number.isSafeInteger(number) || number <= 0) return null;
  const real = await realpath(directory).catch(() => directory);
  return { disk: basename(dirname(real)), number };
}

async function vendorOf(directory: string): Promise<string> {
  const vendor = await attribute(directory, "device/vendor");
  // A virtio disk reports a hexadecimal PCI ID as its vendor, which is not a useful name.
  if (vendor !== "" && !vendor.startsWith("0x")) return printable(vendor);
  // As in MicroCeph, the fallback is the first word of the model.
  return printable(await attribute(directory, "device/model")).split(/[ _]/)[0] ?? "";
}

async function modelOf(directory: string): Promise<string> {
  const vendor = await attribute(directory, "device/vendor");
  const model = await attribute(directory, "device/model");
  return printable(`${vendor.startsWith("0x") ? "" : vendor} ${model}`);
}

/** Makes text from a device safe to display. */
export function printable(text: string): string {
  return text
    .replace(/[^\x20-\x7e]/g, " ")
    .replace(/\s+/g, " ")
    .trim()
    .slice(0, 64);
}

async function typeOf(directory: string, name: string): Promise<BlockDevice["type"]> {
  if ((await attribute(directory, "partition")) !== "") return "partition";
  if (name.startsWith("nvme")) return "nvme";
  if (name.startsWith("sd")) {
    const bus = await realpath(directory).catch(() => "");
    if (/\/ata[0-9]+\//.test(bus)) return "sata";
    return /\/usb[0-9]+\//.test(bus) ? "usb" : "scsi";
  }
  if (name.startsWith("vd")) return "virtio";
  if (name.startsWith("loop")) return "loop";
  if (name.startsWith("mmcblk")) return "mmc";
  if (name.startsWith("dm-")) {
    return (await attribute(directory, "dm/uuid")).startsWith("mpath-") ? "multipath" : "volume";
  }
  if (name.startsWith("md")) return "volume";
  return "other";
}
