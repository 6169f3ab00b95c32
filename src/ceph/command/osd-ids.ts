import { type OsdId, osdId } from "#ids/ids.ts";
import { isRefusal } from "./arguments.ts";
import type { OsdDump, OsdDumpEntry } from "./commands.ts";

/** The Ceph commands that are needed to choose an OSD ID. */
export interface OsdRegistry {
  /** The entries of the OSD map, including destroyed OSDs, whose IDs are reserved for replacements. */
  list(): Promise<Pick<OsdDump, "maxOsd"> & { readonly osds: readonly Pick<OsdDumpEntry, "id" | "uuid">[] }>;
  /** Runs `osd new UUID ID`. */
  create(id: OsdId): Promise<OsdId>;
}

/**
 * Gives a new OSD an ID that no OSD has had, as MicroCeph does, so that a repeated command cannot remove a later OSD.
 * The first ID is 1. Ceph would start at 0, but MicroCeph never uses that ID, and
 * MicroCeph's Juju charm reads 0 as "no OSD". Hosts need no lock, because the monitors refuse an ID that is taken
 * (EINVAL) and a second ID for one UUID (EEXIST). See `OSDMonitor::validate_osd_create`.
 */
export class OsdIds {
  /** The IDs that this process is currently registering, so that concurrent disks do not all try the same ID. */
  readonly #pending = new Set<number>();

  /** Registers an OSD. The same UUID always gives the same ID. */
  async register(uuid: string, registry: OsdRegistry): Promise<OsdId> {
    let map = await registry.list();
    for (;;) {
      const known = map.osds.find((osd) => osd.uuid === uuid);
      if (known !== undefined) return known.id;
      const id = lowestFree(new Set([...this.#pending, ...map.osds.map((osd) => osd.id)]), map.maxOsd);
      this.#pending.add(id);
      try {
        return await registry.create(id);
      } catch (error) {
        if (!isRefusal(error, "EINVAL") && !isRefusal(error, "EEXIST")) throw error;
        map = await registry.list();
        // Retry only if a concurrent registration has taken this ID or UUID. Each retry thus requires a new OSD in the
        // map, so the loop ends.
        if (!map.osds.some((osd) => osd.id === id || osd.uuid === uuid)) throw error;
      } finally {
        this.#pending.delete(id);
      }
    }
  }
}

function lowestFree(taken: ReadonlySet<number>, first = 0): OsdId {
  let id = Math.max(1, first);
  while (taken.has(id)) id += 1;
  return osdId(id);
}
