import { realpath, stat } from "node:fs/promises";
import type { DeviceOwner } from "../disks/device-owners.ts";
import { deviceNumber } from "../disks/inventory.ts";
import type { DaemonDeps } from "./deps.ts";
import { listLocalOsds } from "./osd/osd.ts";
import { type OsdParts, osdParts, ownStore, unreadableError } from "./osd/osd-parts.ts";

/** The devices of an OSD that is being created. */
export interface PlannedParts {
  readonly uuid: string;
  /** The OSD's main device; null for a loop file. */
  readonly path: string | null;
  readonly parts: OsdParts;
}

/** The devices that this node's OSDs own, including OSDs that are still being created. Throws STATE_CORRUPT. */
export async function ownersOf(
  deps: Pick<DaemonDeps, "paths">,
  plans: readonly PlannedParts[],
): Promise<DeviceOwner[]> {
  const owners: DeviceOwner[] = [];
  const own = (uuid: string, parts: OsdParts, devices: readonly (readonly [string | null, string])[]) => {
    const store = ownStore(uuid, parts);
    for (const [path, who] of devices) if (path !== null) owners.push({ ...store, path, who });
  };
  for (const { uuid, path, parts } of plans) {
    own(uuid, parts, [
      [path, "being set up as an OSD"],
      [parts.wal?.path ?? null, "being set up as the WAL of an OSD"],
      [parts.db?.path ?? null, "being set up as the DB of an OSD"],
    ]);
  }
  for (const { osd, uuid, path, wal, db, unreadable } of await listLocalOsds(deps)) {
    // Any device could belong to this OSD.
    if (unreadable !== undefined) throw unreadableError(unreadable);
    own(uuid, await osdParts(deps, osd), [
      [path, `osd.${osd}`],
      [wal, `the WAL of osd.${osd}`],
      [db, `the DB of osd.${osd}`],
    ]);
  }
  return owners;
}

/**
 * A key that is the same for all names of a device: its device number, or the resolved path if it is not a
 * block device.
 */
export async function deviceKey(path: string): Promise<string> {
  const found = await stat(path).catch(() => undefined);
  return found?.isBlockDevice() ? deviceNumber(found.rdev) : realpath(path).catch(() => path);
}
