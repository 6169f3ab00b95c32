import { z } from "zod";
import { type DeviceRecord, deviceRecord } from "#ceph/daemons/osd/osd-device-records.ts";
import type { BlockDevice } from "#ceph/disks/inventory.ts";
import type { Json } from "#ids/json.ts";
import type { OtherDisk } from "#state/document/cluster-document.ts";
import type { FactKind } from "#state/document/fact-kind.ts";
import { coreFacts, factLimits } from "#state/document/node-facts.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { acceptedValues } from "./accepted-values.ts";
import { DiskActivity } from "./activity.ts";
import { disksBelow } from "./identify.ts";
import { withSigns, withSmart } from "./signs.ts";
import { type SmartReader, smartIntervalMs, withoutSmart } from "./smart.ts";

export const otherDisksFact: FactKind<readonly OtherDisk[]> = {
  key: "otherDisks",
  schema: coreFacts.shape.otherDisks,
};

const storeKey = "disks.smart";
const storedRecords = z.array(z.tuple([z.string(), deviceRecord]));
/** The records of unplugged disks are kept too, because backup disks come back. */
const mostRecords = 64;
export const physicalDisk = /^(?:sd[a-z]+|nvme\d+n\d+|mmcblk\d+)$/;

export function storedOtherDisks(store: Pick<LocalStore, "get">): Map<string, DeviceRecord> {
  return new Map(storedRecords.safeParse(store.get(storeKey)).data);
}

export interface OtherDiskDeps {
  /** The directory of block devices. */
  readonly sys: string;
  readonly store: Pick<LocalStore, "get" | "put">;
  readonly smart: Pick<SmartReader, "read">;
  readonly now: () => number;
  readonly steadyNow: () => number;
}

/** Reads the SMART data of this node's disks that hold no OSD, such as the system disk and backup disks. */
export class OtherDiskWatch {
  readonly #deps: OtherDiskDeps;
  readonly #activity: DiskActivity;
  /** By the identity of each disk. The disk that was read last comes last. */
  #records: Map<string, DeviceRecord> | undefined;
  readonly #askedAt = new Map<string, number>();
  #isUnsaved = false;

  constructor(deps: OtherDiskDeps) {
    this.#deps = deps;
    this.#activity = new DiskActivity(deps.sys, deps.steadyNow);
  }

  /** The disks to publish, those with signs of failure first. `ofOsds` names the devices that hold an OSD. */
  async check(all: readonly BlockDevice[], ofOsds: readonly string[]): Promise<OtherDisk[]> {
    const { sys, store, smart, now, steadyNow } = this.#deps;
    this.#records ??= storedOtherDisks(store);
    const keys = new Set<string>();
    const disks: OtherDisk[] = [];
    for (const device of all.filter(({ name }) => physicalDisk.test(name) && !ofOsds.includes(name))) {
      const [identity] = await disksBelow(device, all, sys);
      if (identity === undefined) continue;
      const { name, serial } = identity;
      // A USB dock may report no serial number, or the same one for each of its disks.
      const label = `${identity.model} ${serial} ${device.bytes}`;
      const key = serial === "" || keys.has(label) ? `${label} ${name}` : label;
      keys.add(key);
      const before = this.#records.get(key);
      const isDue =
        !withoutSmart.test(name) && steadyNow() - (this.#askedAt.get(key) ?? -Infinity) >= smartIntervalMs;
      const isAsked = isDue && (await this.#activity.isAwake(name));
      if (isAsked) this.#askedAt.set(key, steadyNow());
      const report = isAsked ? await smart.read(device.path) : null;
      const found: DeviceRecord = { ...before, ...identity, role: "data", bytes: device.bytes };
      const read = withSmart(found, before, report, now());
      const record = withSigns(read, now(), acceptedValues(store, read));
      if (report !== null) {
        this.#records.delete(key);
        this.#records.set(key, record);
        this.#isUnsaved = true;
      }
      const { model, bytes, hasSmart = false, signs = [], isAcceptable } = record;
      disks.push({
        name,
        model,
        serial: record.serial,
        bytes,
        hasSmart,
        signs,
        ...(isAcceptable && { isAcceptable }),
      });
    }
    for (const key of this.#askedAt.keys()) if (!keys.has(key)) this.#askedAt.delete(key);
    return disks.sort((a, b) => b.signs.length - a.signs.length).slice(0, factLimits.otherDisks);
  }

  /** Stores new reports. This is a separate step, so that a system disk that cannot be written is still reported. */
  save(): void {
    if (!this.#isUnsaved) return;
    this.#deps.store.put(storeKey, [...(this.#records ?? [])].slice(-mostRecords) as unknown as Json);
    this.#isUnsaved = false;
  }
}
