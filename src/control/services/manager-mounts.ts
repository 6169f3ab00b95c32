import { setTimeout as delay } from "node:timers/promises";
import { tolerate } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import type { Handle } from "#ids/ids.ts";
import { evict, mdsTimeoutMs } from "./cephfs-sessions.ts";

/**
 * The longest expected duration of a metadata server's takeover. The server waits 45 s for its clients
 * (mds_reconnect_timeout), and needs some time before that wait begins.
 */
export const reconnectMs = 60_000;
/**
 * How long a metadata server that is taking over may wait for the CephFS sessions of a Ceph manager, before microcephd
 * evicts those sessions. A live session needs less time: it reconnects at once, or as soon as it has replaced a monitor
 * on the failed host with another monitor.
 */
export const reconnectGraceMs = 4_000;

/**
 * Evicts the CephFS sessions of a dead manager process, so that metadata servers that take over do not wait for those
 * sessions. Ceph itself blocklists only the sessions that the manager had registered with the monitors. If the manager
 * has restarted, `livingPid` is its new process, whose sessions are kept.
 */
export async function evictManager(
  ceph: CephCommands,
  servers: readonly string[],
  { handle, livingPid }: { readonly handle: Handle; readonly livingPid?: number },
  call: CallOptions,
): Promise<void> {
  if (servers.length === 0 || (await hasNamesake(ceph, handle, call))) return;
  const isDead = (_inst: string, pid?: string): boolean =>
    livingPid === undefined || (pid !== undefined && pid !== String(livingPid));
  for (const server of servers) await evict(ceph, server, handle, isDead);
}

/** Selects the sessions of microcephd's short-lived helpers, which `ceph/admin.py` labels. */
const helperFilter = "client_metadata.microceph=helper";

/**
 * Evicts the CephFS sessions that a running manager or a helper of microcephd has abandoned, from the metadata servers
 * that are waiting for those sessions to reconnect. A manager abandons a session if the metadata server fails while the
 * manager is closing that session. A helper does if it is killed, or if its host fails. Such a session remains for five
 * minutes, and would delay every takeover in that time by 45 s.
 * @param manager the name of the manager, or "" if there is none
 * @param users further Ceph users, without `client.`, whose sessions are evicted if they have not reconnected
 */
export async function evictAbandonedSessions(
  ceph: Pick<CephCommands, "run">,
  servers: readonly string[],
  manager: string,
  call: CallOptions,
  users: readonly string[] = [],
): Promise<void> {
  const skipManager = manager === "" || (await hasNamesake(ceph, manager, call));
  const owners = skipManager ? users : [manager, ...users];
  const filters = [...owners.map((owner) => `client_metadata.entity_id=${owner}`), helperFilter];
  for (const server of servers) {
    const command = ["tell", `mds.${server}`, "client", "evict"];
    await Promise.all(filters.map((filter) => ceph.run([...command, filter, "reconnecting=true"], call)));
  }
}

/**
 * Whether a Ceph user `client.NAME` exists for the manager `mgr.NAME`. If so, that user's CephFS sessions cannot be
 * distinguished from the manager's sessions.
 */
async function hasNamesake(
  ceph: Pick<CephCommands, "run">,
  manager: string,
  call: CallOptions,
): Promise<boolean> {
  return (await ceph.run(["auth", "get", `client.${manager}`], call).catch(tolerate("ENOENT"))) !== undefined;
}

export interface FormerMountsDeps {
  readonly ceph: () => CephCommands | null;
  /** The pid of this node's manager; null while no manager runs. */
  readonly pid: () => Promise<number | null>;
  readonly signal: AbortSignal;
  /** The time between two checks. */
  readonly pollIntervalMs?: number;
  /** A monotonic clock, in milliseconds. */
  readonly now?: () => number;
}

/**
 * After this node's manager has restarted, evicts the CephFS sessions of the previous manager process. The sessions
 * would remain for five minutes, and every metadata server that took over in that time would wait for them.
 */
export async function evictRestartedManager(
  handle: Handle,
  { ceph: commands, pid, signal }: FormerMountsDeps,
): Promise<void> {
  const [ceph, livingPid] = [commands(), await pid()];
  if (ceph === null || livingPid === null) return;
  const { active } = await ceph.mdsStat({ signal });
  await evictManager(ceph, active, { handle, livingPid }, { signal });
}

/**
 * After a boot, evicts the CephFS sessions of the previous manager process. No other member may have done so: if all
 * hosts were off, no member saw this host fail. Polling continues even if the metadata servers appear healthy, because
 * the first maps after a boot still list the servers that died. Rejects when the signal is aborted.
 *
 * The process ID identifies most of these sessions at once. It does not if the new manager has not started yet, or has
 * got the ID of its predecessor. Therefore every session that has not reconnected after a grace period is evicted too.
 */
export async function evictFormerManager(handle: Handle, deps: FormerMountsDeps): Promise<void> {
  const { signal, pollIntervalMs = 1_000, now = () => performance.now() } = deps;
  const latestEnd = now() + mdsTimeoutMs.booted;
  let end = now() + 2 * reconnectMs;
  let waitingSince = new Map<string, number>();
  let evicted = new Set<string>();
  while (now() < Math.min(end, latestEnd)) {
    await delay(pollIntervalMs, undefined, { signal, ref: false });
    try {
      const ceph = deps.ceph();
      if (ceph === null) return;
      const { fileSystems, takingOver, waiting } = await ceph.mdsStat({ signal });
      if (fileSystems.length === 0) return;
      // A replay of the journal takes minutes on hard disks, and the server waits for its clients only afterwards.
      if (takingOver.length > 0) end = Math.max(end, now() + reconnectMs);
      waitingSince = new Map(waiting.map((name) => [name, waitingSince.get(name) ?? now()]));
      const overdue = waiting.filter((name) => now() - (waitingSince.get(name) ?? now()) >= reconnectGraceMs);
      evicted = evicted.intersection(new Set(waiting));
      const pending = overdue.filter((name) => !evicted.has(name));
      if (pending.length > 0) await evictAbandonedSessions(ceph, pending, handle, { signal });
      evicted = new Set(overdue);
      const recent = waiting.filter((name) => !overdue.includes(name));
      const livingPid = recent.length === 0 ? null : await deps.pid();
      if (livingPid !== null) await evictManager(ceph, recent, { handle, livingPid }, { signal });
    } catch (error) {
      // Ignore errors from Ceph, because the next poll tries again. They are expected while the monitors have no
      // quorum, or if a metadata server has just changed its state.
      if (!isMicrocephError(error)) throw error;
    }
  }
}
