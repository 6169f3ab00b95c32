import type { Handle } from "#ids/ids.ts";
import { type DaemonDeps, daemonPid, unitName } from "./deps.ts";
import { prepareKeyedDaemon, startKeyedDaemon } from "./keyed-daemon.ts";
import { lowerPriority, restorePriority } from "./priority.ts";

/** How long to wait for the supervisor to start the manager. A longer delay indicates a fault. */
const runsMs = 3_000;

/** Write data directory and keyring of this node's manager. Idempotent. */
export function prepareMgr(
  deps: DaemonDeps,
  mgr: { readonly handle: Handle; readonly key: string },
): Promise<void> {
  return prepareKeyedDaemon(deps, "mgr", mgr);
}

/**
 * Starts the manager, or adopts the running manager. The manager gets a lower CPU priority until `restoreMgrPriority`,
 * because its start takes a second of CPU time that the starting monitors and OSDs need more urgently.
 */
export async function startMgr(deps: DaemonDeps, handle: Handle): Promise<void> {
  await startKeyedDaemon(deps, "mgr", handle);
  await lowerMgrPriority(deps, handle);
}

/** Lowers the CPU priority of a starting manager until `restoreMgrPriority`. */
export async function lowerMgrPriority(deps: DaemonDeps, handle: Handle): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<number | null>();
  const unsubscribe = deps.runner.onChange(({ unit, pid }) => {
    if (unit === unitName("mgr", handle) && pid !== null) resolve(pid);
  });
  const deadline = setTimeout(resolve, runsMs, null);
  try {
    const pid = (await daemonPid(deps, "mgr", handle)) ?? (await promise);
    if (pid !== null) await lowerPriority(pid);
  } finally {
    clearTimeout(deadline);
    unsubscribe();
  }
}

/** Restores the manager's CPU priority once the cluster's setup has finished. Idempotent. */
export async function restoreMgrPriority(deps: DaemonDeps, handle: Handle): Promise<void> {
  const status = await deps.runner.status(unitName("mgr", handle));
  // If the manager is not running, its supervisor's priority is restored instead. The next manager process runs in the
  // supervisor's session, and inherits that session's priority.
  const pid = status?.pid ?? status?.supervisorPid ?? null;
  if (pid !== null) await restorePriority(pid);
}
