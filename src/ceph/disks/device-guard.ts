import { realpath, stat } from "node:fs/promises";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { toSee } from "#health/text.ts";
import { coalesceCalls } from "#process/coalesce-calls.ts";
import { type DeviceOwner, locateOwners, ownersElsewhere, type RegisteredOsd } from "./device-owners.ts";
import { diskTimeoutMs, readInTurn } from "./device-reads.ts";
import { type BlockDevice, deviceNumber, ignoreAbsent, isClaimed, listBlockDevices } from "./inventory.ts";
import { type DiskDeps, judge, type Surroundings } from "./judgement.ts";
import { isOwn, type OwnStore, readIdentity } from "./store-identity.ts";
import type { WritableDevice } from "./writable-device.ts";

export interface GuardDeps extends DiskDeps {
  /** This node's OSDs with their devices, including OSDs that are still being created. */
  readonly owners: () => Promise<readonly DeviceOwner[]>;
  /** All OSDs in Ceph's map. The disk of such an OSD may be attached here although this node has no record of it. */
  readonly registered: () => Promise<readonly RegisteredOsd[]>;
  /** Ends the zeroing with this mark, and waits for that. Without it, a device that is being zeroed is refused. */
  readonly endZeroing?: (mark: string) => Promise<void>;
}

/** The checks of `DeviceGuard` that other code uses. */
export type WriteGuard = Pick<
  DeviceGuard,
  "ownerOf" | "check" | "toWipe" | "toFill" | "toErase" | "toPartition" | "toClear"
>;

interface Checked {
  readonly device: BlockDevice;
  readonly marks: readonly string[] | undefined;
}

const programDeadlineMs = 30_000;

/**
 * Authorises every write to a block device. The guard checks whether the device is in use under any of its names:
 * through its partitions, through the devices stacked above or below it, or by a running or stopped OSD. The guard
 * identifies OSDs both from this node's records and from the labels on the disk.
 */
export class DeviceGuard {
  readonly #deps: GuardDeps;
  /** Concurrent checks share one listing, because each check needs the list of all devices. */
  readonly #devices = coalesceCalls(() => listBlockDevices(this.#deps.roots));

  constructor(deps: GuardDeps) {
    this.#deps = deps;
  }

  /**
   * The OSD of this node that is recorded for exactly this device; null if there is none. Throws NOT_FOUND,
   * USAGE.
   */
  async ownerOf(path: string): Promise<string | null> {
    const { device, around } = await this.#find(path);
    return around.owners.find((one) => one.device === device.device)?.who ?? null;
  }

  /** Throws like `toWipe` or `toFill`, but authorises nothing, and so lets the zeroing of the device continue. */
  async check(path: string, { wipe }: { readonly wipe: boolean }): Promise<void> {
    await (wipe ? this.#checkWipe(path) : this.#checkFill(path));
  }

  /**
   * Authorises a wipe that the user has requested, whatever the device contains. Throws DISK_IN_USE with all
   * reasons if the device is in use.
   */
  async toWipe(path: string): Promise<WritableDevice> {
    return this.#take(path, await this.#checkWipe(path));
  }

  async #checkWipe(path: string): Promise<Checked> {
    const { device, around } = await this.#find(path);
    const elsewhere = ownersElsewhere(await this.#deps.registered(), around.owners);
    const owners = [...around.owners, ...(await locateOwners(elsewhere))];
    const { reasons, wipeable, marks } = await judge(device, { ...around, owners }, this.#deps, judgeOptions);
    if (reasons.length > 0 && !wipeable) throw inUse(path, reasons);
    await this.#refuseLocked(path, device, around.devices);
    return { device, marks };
  }

  /**
   * Authorises the use of a device for an OSD. The device must be empty, or hold only data from an interrupted attempt
   * to create the OSD `own`. Throws DISK_IN_USE with all reasons.
   */
  async toFill(path: string, own?: OwnStore): Promise<WritableDevice> {
    return this.#take(path, await this.#checkFill(path, own));
  }

  async #checkFill(path: string, own?: OwnStore): Promise<Checked> {
    const { device, around } = await this.#find(path);
    const { reasons, wipeable, marks } = await judge(
      device,
      own ? { ...around, own } : around,
      this.#deps,
      judgeOptions,
    );
    // The wording is fixed, because scripts that were written for MicroCeph search the error for "is not pristine".
    if (reasons.length > 0) throw inUse(path, reasons, wipeable ? " (the disk is not pristine)" : "");
    return { device, marks };
  }

  /** Ends the zeroing of the device and of its partitions, which would otherwise destroy what the caller writes. */
  async #take(path: string, { device, marks = [] }: Checked): Promise<WritableDevice> {
    for (const mark of marks) await this.#deps.endZeroing?.(mark);
    if (marks.length > 0 && (await isClaimed(device.path)))
      throw inUse(path, ["is in use by the kernel or another program"]);
    return writable(device);
  }

  /**
   * Authorises erasing the device of the purged OSD `own`. Returns null if the device at this path does not hold that
   * OSD, which happens when paths change or disks are swapped. Throws NOT_FOUND, DISK_FAULTY if the device is
   * read-only or cannot be read, and DISK_IN_USE if it is in use.
   */
  async toErase(path: string, own: OwnStore): Promise<WritableDevice | null> {
    const { device, around } = await this.#find(path);
    const store = await readInTurn(device.path, () => readIdentity(device.path)).catch((cause: unknown) => {
      throw new MicrocephError("DISK_FAULTY", `it cannot be read (${messageOf(cause)})`, {
        cause,
        data: { path },
      });
    });
    if (!isOwn(store, own)) return null;
    if (device.readOnly) throw new MicrocephError("DISK_FAULTY", "it is read-only", { data: { path } });
    const { reasons, wipeable } = await judge(device, { ...around, own }, this.#deps, judgeOptions);
    if (reasons.length > 0 && !wipeable) throw inUse(path, reasons);
    await this.#refuseLocked(path, device, around.devices);
    return writable(device);
  }

  /**
   * Authorises adding or deleting one of our partitions while other partitions of the disk are in use. The
   * caller must check the partition table for the partitions' owners. Throws DISK_IN_USE if the whole disk is
   * in use.
   */
  async toPartition(path: string): Promise<WritableDevice> {
    const { device, around } = await this.#find(path);
    const owner = around.owners.find((one) => one.device === device.device);
    const reasons = owner ? [`is ${owner.who} already`] : [];
    reasons.push(
      ...device.usedBy.filter((use) => !device.partitions.some((name) => use.startsWith(`${name} `))),
    );
    if (device.readOnly) reasons.push("is read-only");
    if (reasons.length > 0) throw inUse(path, reasons);
    return writable(device);
  }

  /**
   * Authorises clearing a partition that was just created in free space, and so contains only discarded data.
   * Throws DISK_IN_USE if the partition is already in use.
   */
  async toClear(path: string): Promise<WritableDevice> {
    const { device, around } = await this.#find(path);
    const owner = around.owners.find((one) => one.device === device.device);
    const reasons = [...(owner ? [`is ${owner.who} already`] : []), ...device.usedBy];
    if (reasons.length === 0 && (await isClaimed(device.path))) reasons.push("is in use by another program");
    if (device.partOf === null) reasons.push("is not a partition");
    if (reasons.length > 0) throw inUse(path, reasons);
    return writable(device);
  }

  /**
   * Throws DISK_IN_USE if the device or one of its partitions is locked. A running OSD locks its devices
   * (KernelDevice::_lock in Ceph).
   */
  async #refuseLocked(path: string, device: BlockDevice, devices: readonly BlockDevice[]): Promise<void> {
    const parts = devices.filter(({ name }) => device.partitions.includes(name));
    for (const one of [device, ...parts]) {
      const { exitCode } = await this.#deps.run(
        "flock",
        ["--nonblock", "--conflict-exit-code", "75", one.path, "true"],
        { deadlineMs: programDeadlineMs, okCodes: [0, 75] },
      );
      if (exitCode === 75) throw inUse(path, [`${one.path} is locked by a running program`]);
    }
  }

  async #find(path: string): Promise<{ device: BlockDevice; around: Surroundings }> {
    const devices = await this.#devices();
    const device = await findDevice(path, devices);
    return { device, around: { devices, owners: await locateOwners(await this.#deps.owners()) } };
  }
}

/**
 * The options for checking a single device. The read timeout is long, because a sleeping disk needs seconds to answer.
 * The device has no minimum size, because a WAL device may be smaller than the smallest OSD.
 */
const judgeOptions = { readTimeoutMs: diskTimeoutMs, leastBytes: 0 };

function writable(device: BlockDevice): WritableDevice {
  return device as BlockDevice & WritableDevice;
}

/** Finds a block device by any of its paths. Throws NOT_FOUND, USAGE. */
export async function findDevice(path: string, devices: readonly BlockDevice[]): Promise<BlockDevice> {
  const real = await realpath(path).catch(ignoreAbsent);
  const found = real === undefined ? undefined : await stat(real).catch(ignoreAbsent);
  if (found === undefined) {
    throw new MicrocephError("NOT_FOUND", `${path.slice(0, 200)} does not exist on this node`, {
      hint: toSee("the disks of this node", "listDisks"),
    });
  }
  if (!found.isBlockDevice()) {
    throw new MicrocephError("USAGE", `${path.slice(0, 200)} is not a block device`);
  }
  const number = deviceNumber(found.rdev);
  const device = devices.find((one) => one.device === number);
  if (!device) {
    throw new MicrocephError(
      "NOT_FOUND",
      `${path.slice(0, 200)} has a size of zero: the device has no medium or backing store`,
    );
  }
  return device;
}

function inUse(path: string, reasons: readonly string[], note = ""): MicrocephError {
  return new MicrocephError("DISK_IN_USE", `${path} cannot be used: ${reasons.join("; ")}${note}`, {
    data: { path, reasons },
  });
}
