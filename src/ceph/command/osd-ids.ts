import { type OsdId, osdId } from "../../ids/ids.ts";
import { isRefusal } from "./arguments.ts";

/** What choosing an id needs of Ceph. */
export interface OsdRegistry {
  /** The OSD map's entries, the destroyed ones too: their ids wait for a replacement. */
  list(): Promise<readonly { readonly id: OsdId; readonly uuid: string }[]>;
  /** `osd new UUID ID`. */
  create(id: OsdId): Promise<OsdId>;
}

/**
 * Gives a new OSD the lowest free id from 1. Ceph would begin with 0, which MicroCeph never uses and its charm takes
 * for "no OSD". Hosts need no lock: the monitors refuse an id that is taken (EINVAL) and a second id for one uuid
 * (EEXIST), see `OSDMonitor::validate_osd_create`.
 */
export class OsdIds {
  /** Ids that this process is asking for, so that the disks of one request do not all try the same. */
  readonly #pending = new Set<number>();

  /** The same uuid gives the same id again. */
  async register(uuid: string, registry: OsdRegistry): Promise<OsdId> {
    let osds = await registry.list();
    for (;;) {
      const known = osds.find((osd) => osd.uuid === uuid);
      if (known !== undefined) return known.id;
      const id = lowestFree(new Set([...this.#pending, ...osds.map((osd) => osd.id)]));
      this.#pending.add(id);
      try {
        return await registry.create(id);
      } catch (error) {
        if (!isRefusal(error, "EINVAL") && !isRefusal(error, "EEXIST")) throw error;
        osds = await registry.list();
        // Only a lost race is tried again, so each round follows a new entry in the map.
        if (!osds.some((osd) => osd.id === id || osd.uuid === uuid)) throw error;
      } finally {
        this.#pending.delete(id);
      }
    }
  }
}

function lowestFree(taken: ReadonlySet<number>): OsdId {
  let id = 1;
  while (taken.has(id)) id += 1;
  return osdId(id);
}
