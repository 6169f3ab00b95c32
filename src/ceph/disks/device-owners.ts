import { stat } from "node:fs/promises";
import { describeLabel } from "./bluestore-label.ts";
import { type BlockDevice, deviceNumber, ignoreAbsent } from "./inventory.ts";
import { markOf } from "./luks.ts";
import type { Content } from "./signature.ts";
import type { OwnStore, StoreIdentity } from "./store-identity.ts";

/**
 * An existing or planned OSD that owns a device, as its main device, WAL or DB. Nothing else may write to that device,
 * whether or not the OSD is running.
 */
export interface DeviceOwner extends OwnStore {
  /** A description such as `osd.3`, `the DB of osd.3` or `being set up as an OSD`. */
  readonly who: string;
  /** The device's path in this node's records; null for an OSD that is known only from Ceph's map. */
  readonly path: string | null;
}

export interface RegisteredOsd {
  readonly id: number;
  readonly uuid: string;
}

/** The cluster's OSDs of which this node has no record. Their disks may nevertheless be attached to this node. */
export function ownersElsewhere(
  registered: readonly RegisteredOsd[],
  here: readonly DeviceOwner[],
): DeviceOwner[] {
  const known = new Set(here.map(({ uuid }) => uuid));
  return registered
    .filter(({ uuid }) => !known.has(uuid))
    .map(({ id, uuid }) => ({
      ...{ ...markOf(uuid), path: null },
      who: `osd.${id} of this cluster (to run it here with its data: microceph cluster take-back if microceph status offers that, otherwise microceph disk adopt)`,
    }));
}

/** The devices related to a device: its partitions, and the devices beneath it down to the physical disks. */
export interface Relatives {
  readonly partitions: readonly BlockDevice[];
  readonly beneath: readonly BlockDevice[];
}

export function relativesOf(device: BlockDevice, devices: readonly BlockDevice[]): Relatives {
  const named = (name: string): BlockDevice[] => devices.filter((one) => one.name === name);
  const beneath: BlockDevice[] = [];
  const descend = ({ madeOf, partOf }: BlockDevice): void => {
    for (const lower of [...madeOf, ...(partOf ? [partOf.disk] : [])].flatMap(named)) {
      if (beneath.includes(lower)) continue;
      beneath.push(lower);
      descend(lower);
    }
  };
  descend(device);
  return { partitions: device.partitions.flatMap(named), beneath };
}

/** Resolves the owners' paths to `major:minor`, which is the same for all names of a device. */
export async function locateOwners(owners: readonly DeviceOwner[]): Promise<LocatedOwner[]> {
  return Promise.all(
    owners.map(async (owner) => ({
      ...owner,
      device: owner.path === null ? null : await deviceAt(owner.path),
    })),
  );
}

/** `major:minor` of the block device at a path; null if there is none. */
export async function deviceAt(path: string): Promise<string | null> {
  const found = await stat(path).catch(ignoreAbsent);
  return found?.isBlockDevice() ? deviceNumber(found.rdev) : null;
}

export interface LocatedOwner extends DeviceOwner {
  /** `major:minor`; null while there is no such device. */
  readonly device: string | null;
}

/** Matches the paths of LVM, RAID and other volumes, which exist only after they have been activated. */
const volume = /^\/dev\/(?:mapper\/|dm-|md|disk\/by-id\/(?:dm|md)-|(?!disk\/|mapper\/)[^/]+\/[^/]+$)/;

/** A device together with the identity and content that were read from it. */
export interface ReadDevice {
  readonly device: BlockDevice;
  readonly store: StoreIdentity;
  readonly content: Content | null;
}

/**
 * The reasons why a device belongs to an OSD; empty if it does not. The check uses this node's records of its OSDs, and
 * also the labels on the device and its partitions. Both are needed, because paths change in a reboot, and a stopped
 * OSD keeps no device open.
 */
export function osdsOn(
  { device, store, content }: ReadDevice,
  {
    partitions,
    beneath,
  }: { readonly partitions: readonly ReadDevice[]; readonly beneath: Relatives["beneath"] },
  owners: readonly LocatedOwner[],
): string[] {
  const reasons: string[] = [];
  const at = (one: BlockDevice): LocatedOwner | undefined => owners.find((own) => own.device === one.device);
  const recorded = at(device);
  if (recorded !== undefined) reasons.push(`is ${recorded.who} already`);
  for (const lower of beneath) {
    const owner = at(lower);
    if (owner !== undefined) reasons.push(`is stored on ${lower.path}, which is ${owner.who} already`);
  }
  const marked = (identity: StoreIdentity): LocatedOwner | undefined =>
    owners.find(
      ({ uuid, luks }) =>
        identity.label?.osdUuid === uuid || (identity.luks !== null && luks.includes(identity.luks)),
    );
  const own = marked(store);
  if (recorded === undefined && own !== undefined) reasons.push(`holds ${own.who}`);
  for (const part of partitions) {
    const owner = at(part.device) ?? marked(part.store);
    if (owner !== undefined) reasons.push(`${part.device.name} is ${owner.who} already`);
    // The partition holds an OSD or a DB of another cluster. A user who names the whole disk may not know about that
    // partition.
    else if (part.store.label !== null)
      reasons.push(`${part.device.name} holds ${describeLabel(part.store.label)}`);
  }
  const holders = [content, ...partitions.map((part) => part.content)];
  if (reasons.length === 0 && holders.some((one) => one?.kind === "volume-member")) {
    for (const { path, device: there, who } of owners) {
      if (path !== null && there === null && volume.test(path)) {
        reasons.push(`may hold ${who}, because the volume ${path} of that OSD is missing`);
      }
    }
  }
  return reasons;
}
