import { z } from "zod";
import { isDiskKeyPath } from "../../ceph/daemons/osd-encryption.ts";
import { messageOf } from "../../errors/microceph-error.ts";
import type { LocalStore } from "../../state/store/local-store.ts";
import { isAlive } from "./cluster-report.ts";
import type { MemberContext } from "./member-context.ts";
import { methods } from "./member-rpc.ts";

// The monitors are rebuilt from the OSDs, but encrypted OSDs are unlocked with keys that only the monitors store. After
// `cluster restore`, the hosts therefore get those keys from the node that has read the backup.

/** The restored node stores the backup's Ceph records under this key, until rebuilt monitors have them. */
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
      // A member of an earlier version does not know the request.
      deps.log.warn({ peer, error: messageOf(error) }, "could not ask a member for a backup's disk keys");
      return {};
    }
  };
  const peers = [...journal.members().keys()].filter((peer) => peer !== self && isAlive(member, peer));
  return Object.assign({}, ...(await Promise.all(peers.map(request))), ownRestoredDiskKeys(deps.store));
}
