import { constants } from "node:fs";
import { open } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { ExecaError } from "execa";
import { listBlockDevices, openClaimed } from "#ceph/disks/inventory.ts";
import { readAt } from "#ceph/disks/pristine.ts";
import type { WritableDevice } from "#ceph/disks/writable-device.ts";
import { endOfDevice, startOfDevice, writeZeros } from "#ceph/disks/zeros.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { DiskFacts, Plan } from "./decision.ts";
import { efiPartition, markSector, planPartitions, systemNumber, tableScript } from "./layout.ts";
import { type Identity, writeSystem } from "./new-system.ts";
import { run, settleDevices } from "./system.ts";

const efiImage = "/run/efi.img";

/** Throws DISK_CHANGED unless the disks are exactly as they were when the plan was chosen. */
export function permit(
  { disk }: Plan,
  before: readonly DiskFacts[],
  now: readonly DiskFacts[],
): WritableDevice {
  if (!isDeepStrictEqual(before, now)) {
    throw new MicrocephError(
      "DISK_CHANGED",
      "the disks have changed since they were listed, so nothing was written",
    );
  }
  return { path: disk.path, bytes: disk.bytes, partitions: [] as readonly string[] } as WritableDevice;
}

/** Installs the system. From the first write until `complete` ends, the disk carries a mark and has no boot loader. */
export async function install(
  device: WritableDevice,
  { disk }: Plan,
  identity: Identity,
  report: (step: string) => void,
): Promise<void> {
  report(`Step 1 of 4: preparing ${device.path}`);
  const mark = {
    offset: disk.hasOwnLayout ? efiPartition.start : 0,
    length: markSector.length,
    begins: markSector,
  };
  await writeZeros(device, [mark]);
  if (!disk.hasOwnLayout) await writeTable(device);
  const sectorBytes = await run("blockdev", ["--getss", device.path]);
  await writeSystem({ partition: await systemPartition(device), efiImage, sectorBytes }, identity, report);
}

/** The table replaces the mark at the start of the disk, so the EFI partition gets its mark first. */
async function writeTable(device: WritableDevice): Promise<void> {
  const partitions = planPartitions(device.bytes);
  const ends = partitions.flatMap(({ start, bytes }) =>
    [startOfDevice, endOfDevice(bytes)].map(({ offset, length }) => ({ offset: start + offset, length })),
  );
  await writeZeros(device, [
    { offset: markSector.length, length: efiPartition.start - markSector.length },
    ...ends,
    endOfDevice(device.bytes),
    { offset: efiPartition.start, length: markSector.length, begins: markSector },
  ]);
  await run("sfdisk", ["--lock", "--quiet", "--wipe", "always", device.path], tableScript(partitions));
  // sfdisk only warns if the kernel keeps the old partitions.
  await run("flock", [device.path, "blockdev", "--rereadpt", device.path]);
}

async function systemPartition({ path }: WritableDevice): Promise<string> {
  await settleDevices();
  const devices = await listBlockDevices();
  const disk = devices.find((one) => one.path === path);
  const found = devices.find(({ partOf }) => partOf?.disk === disk?.name && partOf?.number === systemNumber);
  if (found === undefined) throw new MicrocephError("NOT_FOUND", `${path} has no system partition`);
  return found.path;
}

/** Writes the EFI partition. The partition's first sector is written last, because that write removes the mark. */
export async function complete({ path }: WritableDevice): Promise<void> {
  const first = markSector.length;
  const rest = [`skip=${first}B`, `seek=${efiPartition.start + first}B`];
  await run("dd", [`if=${efiImage}`, `of=${path}`, "bs=4M", ...rest, "conv=notrunc,nocreat,fsync"]);
  await using source = await open(efiImage);
  await using target = await openClaimed(path, constants.O_WRONLY);
  await target.write(await readAt(source, 0, first), 0, first, efiPartition.start);
  await target.sync();
}

/** Makes the firmware prefer the new system to any other. If the firmware refuses, returns what the owner must do. */
export async function preferAtBoot({ path }: WritableDevice): Promise<string[]> {
  const entry = [
    "--disk",
    path,
    "--part",
    "1",
    "--label",
    "MicroCeph Mesh",
    "--loader",
    "/EFI/debian/shimx64.efi",
  ];
  try {
    await run("efibootmgr", ["--create", ...entry]);
    return [];
  } catch (error) {
    if (!(error instanceof ExecaError)) throw error;
    return ["If the machine starts another system, choose this disk in the firmware's boot menu."];
  }
}
