import { stat } from "node:fs/promises";
import { describeLabel } from "./bluestore-label.ts";
import { type BlockDevice, deviceNumber } from "./inventory.ts";
import { markOf } from "./luks.ts";
import type { OwnStore, StoreIdentity } from "./store-identity.ts";

/** An OSD or a part of one, finished or being made: nobody else writes to where it lies, whether or not it runs. */
export interface DeviceOwner extends OwnStore {
  /** `osd.3`, `the DB of osd.3`, `being made an OSD`. */
  readonly who: string;
  /** Where it lies, as this node has it on record; null for one that only Ceph's map knows. */
  readonly path: string | null;
}

export interface RegisteredOsd {
  readonly id: number;
  readonly uuid: string;
}

/** OSDs of the cluster that this node has nothing on record of: a disk of theirs may be here all the same. */
export function ownersElsewhere(
  registered: readonly RegisteredOsd[],
  here: readonly DeviceOwner[],
): DeviceOwner[] {
  const known = new Set(here.map(({ uuid }) => uuid));
  return registered
    .filter(({ uuid }) => !known.has(uuid))
    .map(({ id, uuid }) => ({
      ...{ ...markOf(uuid), path: null },
      who: `osd.${id} of this cluster (to run it here: microceph disk adopt; to discard it: microceph disk remove ${id})`,
    }));
}

/** What a device is under and on: itself, its partitions, and the devices beneath it down to the disks. */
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

/** Where the owners' devices are now, by `major:minor`: every name of a device leads to the same number. */
export async function locateOwners(owners: readonly DeviceOwner[]): Promise<LocatedOwner[]> {
  return Promise.all(
    owners.map(async (owner): Promise<LocatedOwner> => {
      const found = owner.path === null ? undefined : await stat(owner.path).catch(() => undefined);
      return { ...owner, device: found?.isBlockDevice() ? deviceNumber(found.rdev) : null };
    }),
  );
}

export interface LocatedOwner extends DeviceOwner {
  /** `major:minor`; null while there is no such device. */
  readonly device: string | null;
}

/** Volumes that lie on other devices, and are not there before somebody activates them. */
const volume = /^\/dev\/(?:mapper\/|dm-|md|disk\/by-id\/(?:dm|md)-|(?!disk\/|mapper\/)[^/]+\/[^/]+$)/;
/** What may hold such a volume, as `contentOf` names it. */
const container = /LVM|RAID/;

/** A device with what it says of itself. */
export interface ReadDevice {
  readonly device: BlockDevice;
  readonly store: StoreIdentity;
  readonly content: string | null;
}

/**
 * Why a device belongs to an OSD, by what is on record and by what it and its partitions say themselves: names
 * change over a boot, and a stopped OSD holds no device. Empty when no OSD has it.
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
    // Another cluster's, or its DB: who names the whole disk need not know of it.
    else if (part.store.label !== null)
      reasons.push(`${part.device.name} holds ${describeLabel(part.store.label)}`);
  }
  const holders = [content, ...partitions.map((part) => part.content)];
  if (reasons.length === 0 && holders.some((text) => text !== null && container.test(text))) {
    for (const { path, device: there, who } of owners) {
      if (path !== null && there === null && volume.test(path)) {
        reasons.push(`may hold ${who}, because the volume ${path} of that OSD is missing`);
      }
    }
  }
  return reasons;
}
