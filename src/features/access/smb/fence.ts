import type { CephCommands } from "#ceph/command/commands.ts";
import { SessionFence } from "#control/services/cephfs-sessions.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";

const call = { deadlineMs: 10_000, urgent: true };

/**
 * Evicts all CephFS sessions of these Ceph users. Eviction also blocklists a session, so the OSDs refuse its writes, and
 * makes the metadata server recover the size of each file that the session had open.
 * @returns a function that tries it, and returns false if a metadata server of these file systems did not answer
 */
export function gatewayEviction(
  users: readonly string[],
  fileSystems: readonly string[],
): (ceph: CephCommands | null) => Promise<boolean> {
  const fence = new SessionFence(users);
  return async (ceph) => {
    if (ceph === null) return false;
    if (users.length === 0 || fileSystems.length === 0) return true;
    try {
      const stat = await ceph.mdsStat(call);
      if (stat.unserved.some((name) => fileSystems.includes(name))) {
        // A metadata server that takes over would otherwise wait for these sessions to reconnect.
        await fence.evictFrom(ceph, stat, stat.waiting);
        return false;
      }
      const used = (await fileSystemsOf(ceph, call)).filter(({ name }) => fileSystems.includes(name));
      const servers = used.flatMap(({ active }) => active);
      return (await fence.evictFrom(ceph, stat, servers)) && used.every(({ active }) => active.length > 0);
    } catch {
      // The monitors may be holding an election.
      return false;
    }
  };
}
