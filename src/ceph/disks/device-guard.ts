import { realpath, stat } from "node:fs/promises";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { sharedLook } from "../../process/shared-look.ts";
import { type DeviceOwner, locateOwners, ownersElsewhere, type RegisteredOsd } from "./device-owners.ts";
import { diskTimeoutMs } from "./device-reads.ts";
import { type BlockDevice, deviceNumber, isClaimed, listBlockDevices } from "./inventory.ts";
import { type DiskDeps, judge, type Surroundings } from "./judgement.ts";
import { identifyStore, isOwn, type OwnStore } from "./store-identity.ts";
import type { WritableDevice } from "./writable-device.ts";

export interface GuardDeps extends DiskDeps {
  /** The OSDs of this node with their devices, finished or being made. */
  readonly owners: () => Promise<readonly DeviceOwner[]>;
  /** All OSDs that Ceph has in its map: the disk of one may be here without this node knowing of it. */
  readonly registered: () => Promise<readonly RegisteredOsd[]>;
}

/** What the guard is asked. */
export type WriteGuard = Pick<
  DeviceGuard,
  "ownerOf" | "toWipe" | "toFill" | "toErase" | "toPartition" | "toClear"
>;

const programDeadlineMs = 30_000;

/**
 * Stands before every write to a block device and says who uses it, by whatever name it was called: its partitions,
 * what it is made of and what is made of it, and the OSDs, running or not, by what this node has on record and by
 * what stands on the disk itself.
 */
export class DeviceGuard {
  readonly #deps: GuardDeps;
  /** Many disks are asked about at once, and each answer needs all devices. */
  readonly #devices = sharedLook(() => listBlockDevices(this.#deps.roots));

  constructor(deps: GuardDeps) {
    this.#deps = deps;
  }

  /** Which OSD of this node this very device is on record for; null when it is none's. Throws NOT_FOUND, USAGE. */
  async ownerOf(path: string): Promise<string | null> {
    const { device, around } = await this.#find(path);
    return around.owners.find((one) => one.device === device.device)?.who ?? null;
  }

  /** To be erased on the user's word, whatever it holds. Throws DISK_IN_USE with every reason while anything uses it. */
  async toWipe(path: string): Promise<WritableDevice> {
    const { device, around } = await this.#find(path);
    const elsewhere = ownersElsewhere(await this.#deps.registered(), around.owners);
    const owners = [...around.owners, ...(await locateOwners(elsewhere))];
    const { reasons, wipeable } = await judge(device, { ...around, owners }, this.#deps, judgeOptions);
    if (reasons.length > 0 && !wipeable) throw inUse(path, reasons);
    await this.#refuseLocked(path, device, around.devices);
    return writable(device);
  }

  /**
   * To be made a part of an OSD: it is empty, or holds what an earlier run left of `own`, which was cut off. Throws
   * DISK_IN_USE with every reason.
   */
  async toFill(path: string, own?: OwnStore): Promise<WritableDevice> {
    const { device, around } = await this.#find(path);
    const { reasons, wipeable } = await judge(
      device,
      own ? { ...around, own } : around,
      this.#deps,
      judgeOptions,
    );
    // Scripts for MicroCeph search for "is not pristine".
    if (reasons.length > 0) throw inUse(path, reasons, wipeable ? " (the disk is not pristine)" : "");
    return writable(device);
  }

  /**
   * To be emptied because the OSD that it holds is gone for good; null when it holds anything else: names change, and
   * disks are swapped. Throws NOT_FOUND, and DISK_IN_USE while it is in use.
   */
  async toErase(path: string, own: OwnStore): Promise<WritableDevice | null> {
    const { device, around } = await this.#find(path);
    if (!isOwn(await identifyStore(device.path), own)) return null;
    const { reasons, wipeable } = await judge(device, { ...around, own }, this.#deps, judgeOptions);
    if (reasons.length > 0 && !wipeable) throw inUse(path, reasons);
    await this.#refuseLocked(path, device, around.devices);
    return writable(device);
  }

  /**
   * To get or to lose a partition of ours while others on it are in use. Whose the partitions are is for the caller
   * to see in the table. Throws DISK_IN_USE when the disk itself is somebody's.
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
   * A partition that was made a moment ago in room that was free: what it holds was given up with whatever lay there
   * before. Throws DISK_IN_USE when it is used already.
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

  /** A running OSD holds this lock on what it uses (KernelDevice::_lock in Ceph). */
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

/** Of one device the answer is waited for: a disk that sleeps needs seconds. A log may be smaller than an OSD. */
const judgeOptions = { readTimeoutMs: diskTimeoutMs, leastBytes: 0 };

function writable(device: BlockDevice): WritableDevice {
  return device as BlockDevice & WritableDevice;
}

/** A block device by any of its names. Throws NOT_FOUND, USAGE. */
export async function findDevice(path: string, devices: readonly BlockDevice[]): Promise<BlockDevice> {
  const real = await realpath(path).catch(() => undefined);
  const found = real === undefined ? undefined : await stat(real).catch(() => undefined);
  if (found === undefined) {
    throw new MicrocephError("NOT_FOUND", `${path.slice(0, 200)} does not exist on this node`);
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
