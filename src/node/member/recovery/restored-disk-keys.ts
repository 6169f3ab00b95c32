import { z } from "zod";
import { isDiskKeyPath } from "#ceph/daemons/osd/osd-encryption.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { isAlive } from "../cluster-report.ts";
import type { MemberContext } from "../member-context.ts";
import { methods } from "../network/member-rpc.ts";

// After `cluster restore`, the monitors are rebuilt from the OSDs. An encrypted OSD must be unlocked for that, but its
// key was stored in the lost monitors. The backup contains those keys, so each host fetches them from the node that has
// read the backup.

/**
 * The local store's key for the data that a backup has saved from Ceph's monitors, such as the keys of encrypted OSDs.
 * A restored node keeps the data there until it has been imported into the rebuilt monitors.
 */
export const restoredRecordsKey = "restore/ceph-records";
const requestTimeoutMs = 15_000;

const diskKeys = z.record(z.string().max(1000), z.string());
/** The encryption keys of OSDs, by their paths in the monitors' key store. */
export type DiskKeys = z.output<typeof diskKeys>;

/** The disk keys in the backup from which this node was restored. Other nodes have none. */
export function ownRestoredDiskKeys(store: Pick<LocalStore, "get">): DiskKeys {
  const keyStore = z.object({ keyStore: diskKeys }).safeParse(store.get(restoredRecordsKey)).data?.keyStore;
  return Object.fromEntries(Object.entries(keyStore ?? {}).filter(([path]) => isDiskKeyPath(path)));
}

/** The disk keys in a restored backup, from whichever reachable member has them. The caller must not store them. */
export async function restoredDiskKeys(member: MemberContext, signal: AbortSignal): Promise<DiskKeys> {
  const { mesh, journal, self, deps } = member;
  const request = async (peer: typeof self): Promise<DiskKeys> => {
    try {
      const options = { deadlineMs: requestTimeoutMs, signal };
      return diskKeys.parse(await mesh.request(peer, methods.restoredDiskKeys, null, options));
    } catch (error) {
      signal.throwIfAborted();
      // Continue without this member's keys.
      deps.log.warn({ peer, error: messageOf(error) }, "could not ask a member for a backup's disk keys");
      return {};
    }
  };
  const peers = [...journal.members().keys()].filter((peer) => peer !== self && isAlive(member, peer));
  return Object.assign({}, ...(await Promise.all(peers.map(request))), ownRestoredDiskKeys(deps.store));
}
