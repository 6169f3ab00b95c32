import { stat } from "node:fs/promises";
import { runProgram } from "#process/run-program.ts";
import { smallestOsdBytes } from "../daemons/osd/osd-size.ts";
import { labelBytes, labelOffsets } from "./bluestore-label.ts";
import { findDevice } from "./device-guard.ts";
import { isOnRbd, namedOnlyReason } from "./device-kinds.ts";
import { type DeviceOwner, locateOwners } from "./device-owners.ts";
import { diskTimeoutMs } from "./device-reads.ts";
import {
  type BlockDevice,
  type DiskRoots,
  deviceNumber,
  ignoreAbsent,
  listBlockDevices,
  systemRoots,
} from "./inventory.ts";
import { type DiskDeps, type Judgement, judge } from "./judgement.ts";
import { byName } from "./match/plan.ts";
import type { WritableDevice } from "./writable-device.ts";
import { endOfDevice, startOfDevice, writeZeros } from "./zeros.ts";

export const systemDeps: DiskDeps = { roots: systemRoots, run: runProgram };
/**
 * How long a survey waits for one disk before it reports the disk as unreadable. A dead disk must not delay the
 * list.
 */
const defaultReadTimeoutMs = 1000;

/** A whole disk or a partition of this node, with the reasons why it cannot become an OSD. */
export interface SurveyedDisk extends Judgement {
  readonly device: BlockDevice;
}

/**
 * Every whole disk of this node, sorted by name, with the reasons why it cannot become an OSD. A disk that does
 * not answer within `readTimeoutMs` counts as unreadable.
 */
export async function surveyDisks(
  owners: readonly DeviceOwner[] = [],
  deps: DiskDeps = systemDeps,
  readTimeoutMs: number = defaultReadTimeoutMs,
): Promise<SurveyedDisk[]> {
  const devices = await listBlockDevices(deps.roots);
  const around = { devices, owners: await locateOwners(owners) };
  const whole = devices.filter(
    (device) => device.type !== "partition" && device.type !== "volume" && !isOnRbd(device, devices),
  );
  const options = { readTimeoutMs, leastBytes: smallestOsdBytes };
  const surveyed = await Promise.all(
    whole.map(async (device): Promise<SurveyedDisk> => {
      const reason = namedOnlyReason(device);
      const isOsd = around.owners.some((owner) => owner.device === device.device);
      if (reason === null || isOsd) return { device, ...(await judge(device, around, deps, options)) };
      return {
        device,
        reasons: [...device.usedBy, reason],
        wipeable: false,
        isTemporary: false,
        partitioned: device.partitions.length > 0,
      };
    }),
  );
  return surveyed.sort((a, b) => byName(a.device.path, b.device.path));
}

/**
 * The plain partitions of the surveyed `disks` that nothing uses, with the reasons why each cannot become an OSD. They
 * are a separate list, because only the user may choose a partition. Each has the model of its disk.
 */
export async function surveyPartitions(
  disks: readonly SurveyedDisk[],
  owners: readonly DeviceOwner[] = [],
  deps: DiskDeps = systemDeps,
  readTimeoutMs: number = defaultReadTimeoutMs,
): Promise<SurveyedDisk[]> {
  const parents = disks.filter(({ device }) => device.partitions.length > 0 && !namedOnlyReason(device));
  if (parents.length === 0) return [];
  const around = { devices: await listBlockDevices(deps.roots), owners: await locateOwners(owners) };
  const options = { readTimeoutMs, leastBytes: smallestOsdBytes };
  const surveyed = await Promise.all(
    parents.flatMap(({ device: { partitions, model, vendor, rotational } }) =>
      around.devices
        .filter(({ name }) => partitions.includes(name))
        .map(async (device) => ({
          device: { ...device, model, vendor, rotational },
          ...(await judge(device, around, deps, options)),
        })),
    ),
  );
  // A partition that did not answer has no role. It is listed with that reason, so that it is scanned again.
  return surveyed.filter(({ role, isTemporary }) => (role ? role.kind === "plain" : isTemporary));
}

/** The properties of a block device that `disk add` needs. */
export interface DiskInfo {
  /** The device's stable path. */
  readonly path: string;
  readonly bytes: number;
  /** The kernel's name of the whole disk, also for a partition. Operations on a disk are serialised by this key. */
  readonly disk: string;
  /** The file behind a loop device. */
  readonly backingFile: string | null;
}

/** Describes the block device at a path, which may be a symbolic link. Throws NOT_FOUND, USAGE. */
export async function statDisk(path: string, deps: DiskDeps = systemDeps): Promise<DiskInfo> {
  const device = deviceNumber((await stat(path).catch(ignoreAbsent))?.rdev ?? 0);
  const listed = await listBlockDevices(deps.roots, { device });
  const { stablePath, bytes, name, partOf, backingFile } = await findDevice(path, listed);
  return { path: stablePath, bytes, disk: partOf?.disk ?? name, backingFile };
}

/** Whether a path leads to the open mapping of a LUKS volume. False if it leads to no block device. */
export async function isLuksMapping(path: string, roots: DiskRoots = systemRoots): Promise<boolean> {
  const found = await stat(path).catch(ignoreAbsent);
  if (!found?.isBlockDevice()) return false;
  const [device] = await listBlockDevices(roots, { device: deviceNumber(found.rdev) });
  return device?.isLuksMapping === true;
}

/**
 * Erases everything that marks a device as used: the signatures of the device and its partitions, both ends,
 * and the copies of BlueStore's label. The rest of the data stays readable. `mark` replaces the label at the start.
 */
export async function wipeDisk(
  device: WritableDevice,
  deps: DiskDeps = systemDeps,
  mark = "",
): Promise<void> {
  const partitions = (await listBlockDevices(deps.roots)).filter(({ name }) =>
    device.partitions.includes(name),
  );
  // The BlueStore label at the start of the device is erased last. After an interrupted wipe, the label still
  // identifies the device's OSD, so the wipe can be repeated.
  await writeZeros(device, [endOfDevice(device.bytes), ...labelCopies]);
  for (const each of [...partitions, device]) {
    const spared = each === device ? ["--types", "noceph_bluestore"] : [];
    await deps.run("wipefs", ["--all", "--force", "--quiet", ...spared, each.path], {
      deadlineMs: diskTimeoutMs,
    });
  }
  // The mark must not reach the disk before the zeros behind it, or a power cut would leave a mark that is not valid.
  if (mark !== "")
    await writeZeros(device, [{ offset: labelBytes, length: startOfDevice.length - labelBytes }]);
  await writeZeros(device, [{ ...startOfDevice, begins: mark }]);
  if (device.partitions.length === 0) return;
  // The kernel keeps listing the erased partitions until partx removes them, and the disk would still count as used.
  // partx exits with 1 if udev has already removed the partitions.
  await deps.run("partx", ["--delete", device.path], { deadlineMs: diskTimeoutMs, okCodes: [0, 1] });
}

const labelCopies = labelOffsets.map((offset) => ({ offset, length: 4096 }));
