import { createHash } from "node:crypto";
import { open, stat } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { coalesceCalls } from "#process/coalesce-calls.ts";
import { bootId } from "../runner/processes.ts";
import { findDevice } from "./device-guard.ts";
import { isOnRbd } from "./device-kinds.ts";
import { readInTurn } from "./device-reads.ts";
import { attribute, type BlockDevice, type DiskRoots, listBlockDevices, systemRoots } from "./inventory.ts";
import { markOf } from "./luks.ts";
import { hasEmptyEnds } from "./pristine.ts";
import { readIdentity } from "./store-identity.ts";

/** What a job stores about a block device in order to recognise it later. */
export const diskIdentity = z.object({
  /** The device's stable path. */
  path: z.string(),
  /** Changes when the host restarts or the disk is connected again. No two devices ever share a value. */
  connection: z.string(),
  /** The serial numbers and the size. Null if the disk reports no number, or if another disk reports the same. */
  serial: z.string().nullable(),
  /** The result of `fingerprintDisk`; absent if the device has not been read. */
  contents: z.string().optional(),
  /** Set if the job may destroy only these `contents`, even while the disk stays connected. */
  isPinned: z.literal(true).optional(),
});
export type DiskIdentity = Readonly<z.infer<typeof diskIdentity>>;

/** The fingerprint of a device that holds nothing. */
export const emptyContents = "empty";

/** The files in sysfs that identify NVMe, SCSI, SATA, virtio and MMC disks, volumes, arrays and loop devices. */
const serialFiles = [
  ...["wwid", "device/wwid", "device/vpd_pg80", "serial", "device/serial"],
  ...["dm/uuid", "md/uuid", "loop/backing_file"],
];
const sampleBytes = 1024 ** 2;

type Listing = () => Promise<{
  readonly roots: DiskRoots;
  readonly devices: readonly BlockDevice[];
  /** By the name of the device; empty for a device without a serial number. */
  readonly serials: ReadonlyMap<string, string>;
}>;

/** Concurrent callers share one listing, because a request can name dozens of disks. */
export function listingOf(roots: DiskRoots): Listing {
  return coalesceCalls(async () => {
    const devices = await listBlockDevices(roots);
    const serials = devices.map(async ({ name }) => [name, await serialIn(join(roots.sys, name))] as const);
    return { roots, devices, serials: new Map(await Promise.all(serials)) };
  });
}
const systemListing = listingOf(systemRoots);

/** Asks only the kernel, so a sleeping or hung disk causes no delay. Throws NOT_FOUND, USAGE. */
export async function identifyDisk(path: string, list: Listing = systemListing): Promise<DiskIdentity> {
  const { roots, devices, serials } = await list();
  const { name, partOf, stablePath, bytes } = await findDevice(path, devices);
  const disk = partOf?.disk ?? name;
  const directory = join(roots.sys, disk);
  const start = partOf === null ? "0" : await attribute(join(roots.sys, name), "start");
  // Kernels before 5.15 have no diskseq, but they too create a new directory for each disk that is connected.
  const sequence = (await attribute(directory, "diskseq")) || (await stat(directory)).ino;
  const serial = serials.get(disk) ?? "";
  const isShared = [...serials].some(([other, text]) => other !== disk && text === serial);
  return {
    path: stablePath,
    connection: `${await bootId()} ${sequence} ${start}`,
    serial: serial === "" || isShared ? null : `${serial} ${start} ${bytes}`,
  };
}

async function serialIn(directory: string): Promise<string> {
  const texts = await Promise.all(serialFiles.map((file) => attribute(directory, file)));
  return (texts.join(" ").match(/[\x21-\x7e]+/g) ?? []).join(" ");
}

/**
 * Summarises what a device holds. For an OSD or a LUKS volume this is its UUID, which stays the same while the OSD runs.
 * Otherwise it is a hash of the places where the device and its partitions have their superblocks. Throws
 * NOT_FOUND, USAGE, and DISK_IN_USE if the device cannot be read.
 */
export async function fingerprintDisk(path: string, list: Listing = systemListing): Promise<string> {
  const { devices } = await list();
  const device = await findDevice(path, devices);
  // A read could hang for ever, and the guard refuses such a device anyway.
  if (isOnRbd(device, devices)) return "rbd";
  const partitions = devices.filter(({ name }) => device.partitions.includes(name));
  return readInTurn(device.path, async () => {
    const { label, isCopy, luks } = await readIdentity(device.path);
    if (luks !== null) return luks;
    if (label !== null && !isCopy) return label.osdUuid;
    if (label === null && (await hasEmptyEnds(device.path, device.bytes))) return emptyContents;
    const hash = createHash("sha256").update(label?.osdUuid ?? "");
    for (const each of [device, ...partitions]) hash.update(await endsOf(each));
    return hash.digest("hex");
  }).catch((cause: unknown) => {
    throw new MicrocephError("DISK_IN_USE", `${path} cannot be used: cannot be read (${messageOf(cause)})`, {
      cause,
    });
  });
}

/** Whether a fingerprint shows a device of the OSD with this UUID. */
export function holdsOsd(contents: string, uuid: string): boolean {
  return contents === uuid || markOf(uuid).luks.includes(contents);
}

async function endsOf({ path, bytes }: BlockDevice): Promise<Buffer> {
  await using file = await open(path);
  const ends = Buffer.alloc(2 * sampleBytes);
  await file.read(ends, 0, sampleBytes, 0);
  await file.read(ends, sampleBytes, sampleBytes, Math.max(0, bytes - sampleBytes));
  return ends;
}
