import { realpath, stat } from "node:fs/promises";
import type { DeviceOwner } from "../disks/device-owners.ts";
import { deviceNumber } from "../disks/inventory.ts";
import type { DaemonDeps } from "./deps.ts";
import { listLocalOsds } from "./osd.ts";
import { type OsdParts, osdParts, ownStore } from "./osd-parts.ts";

/** What an OSD that is being made is to be made of. */
export interface PlannedParts {
  readonly uuid: string;
  /** Its own device; null for a loop file. */
  readonly path: string | null;
  readonly parts: OsdParts;
}

/** Who of a node's OSDs, finished or being made, has which device. */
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
  for (const { osd, uuid, path, wal, db } of await listLocalOsds(deps)) {
    own(uuid, await osdParts(deps, osd), [
      [path, `osd.${osd}`],
      [wal, `the WAL of osd.${osd}`],
      [db, `the DB of osd.${osd}`],
    ]);
  }
  return owners;
}

/** The same for all names of a device: its number, or where the path leads while there is no such device. */
export async function deviceKey(path: string): Promise<string> {
  const found = await stat(path).catch(() => undefined);
  return found?.isBlockDevice() ? deviceNumber(found.rdev) : realpath(path).catch(() => path);
}
