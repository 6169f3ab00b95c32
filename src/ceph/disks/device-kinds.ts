import { relativesOf } from "./device-owners.ts";
import type { BlockDevice } from "./inventory.ts";

/** Block devices that are not disks, by the kernel's name. */
const virtualKinds: readonly (readonly [RegExp, string])[] = [
  [/^nbd\d/, "a network block device"],
  [/^drbd\d/, "a DRBD device"],
  [/^ublkb\d/, "a block device served by a program"],
  [/^z?ram\d/, "a RAM disk"],
  [/^zd\d/, "a ZFS volume"],
];

/**
 * Whether a device is a mapped RBD image, or a partition or volume on one. Such a device is never read: it belongs to a
 * client, and a read blocks for as long as Ceph is unavailable.
 */
export function isOnRbd(device: BlockDevice, devices: readonly BlockDevice[]): boolean {
  return [device, ...relativesOf(device, devices).beneath].some(({ name }) => /^rbd\d/.test(name));
}

/**
 * Some virtual block devices, such as network block devices, become an OSD only if the user names them explicitly.
 * Returns the explanation for such a device, and null for an ordinary disk.
 */
export function namedOnlyReason({ name }: BlockDevice): string | null {
  const kind = virtualKinds.find(([pattern]) => pattern.test(name))?.[1];
  return kind === undefined
    ? null
    : `is ${kind}, which is used only if you pass its path to \`microceph disk add\``;
}

/**
 * The devices that may be searched for the store of an OSD. RBD images are excluded. So are devices that are in use,
 * such as one path of a multipath device, because they cannot hold a store of their own.
 */
export function searchableDevices(devices: readonly BlockDevice[]): BlockDevice[] {
  return devices.filter((device) => device.usedBy.length === 0 && !isOnRbd(device, devices));
}
