import type { Handle } from "../../ids/ids.ts";
import { mgrCapabilities } from "../config/keyring.ts";
import { type DaemonDeps, unitName } from "./deps.ts";
import { prepareKeyedDaemon, removeKeyedDaemon, startKeyedDaemon } from "./keyed-daemon.ts";
import { lowerPriority, restorePriority } from "./priority.ts";

/** Milliseconds in which the supervisor has started the program, or else something is wrong with it. */
const runsMs = 3_000;

/** Entity and capabilities for `authGetOrCreate`. */
export function mgrEntity(handle: Handle): {
  readonly entity: string;
  readonly capabilities: typeof mgrCapabilities;
} {
  return { entity: `mgr.${handle}`, capabilities: mgrCapabilities };
}

/** Write data directory and keyring of this node's manager. Idempotent. */
export function prepareMgr(
  deps: DaemonDeps,
  mgr: { readonly handle: Handle; readonly key: string },
): Promise<void> {
  return prepareKeyedDaemon(deps, "mgr", mgr);
}

/**
 * Start it, or adopt the running one. A manager takes a second of processor time to start, while monitors and OSDs are
 * waited for: they go first until `restoreMgrPriority`.
 */
export async function startMgr(deps: DaemonDeps, handle: Handle): Promise<void> {
  await startKeyedDaemon(deps, "mgr", handle);
  await lowerMgrPriority(deps, handle);
}

/** Let a manager that is starting go behind the others until `restoreMgrPriority`. */
export async function lowerMgrPriority(deps: DaemonDeps, handle: Handle): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<number | null>();
  const unsubscribe = deps.runner.onChange(({ unit, pid }) => {
    if (unit === unitName("mgr", handle) && pid !== null) resolve(pid);
  });
  const deadline = setTimeout(resolve, runsMs, null);
  try {
    const pid = (await mgrPid(deps, handle)) ?? (await promise);
    if (pid !== null) await lowerPriority(pid);
  } finally {
    clearTimeout(deadline);
    unsubscribe();
  }
}

/** The build has ended: a manager goes beside the others. Idempotent. */
export async function restoreMgrPriority(deps: DaemonDeps, handle: Handle): Promise<void> {
  const status = await deps.runner.status(unitName("mgr", handle));
  // Its next run is in its supervisor's session, and has that session's priority.
  const pid = status?.pid ?? status?.supervisorPid ?? null;
  if (pid !== null) await restorePriority(pid);
}

/** Null while it does not run. */
export async function mgrPid({ runner }: DaemonDeps, handle: Handle): Promise<number | null> {
  return (await runner.status(unitName("mgr", handle)))?.pid ?? null;
}

export function removeMgr(deps: DaemonDeps, handle: Handle): Promise<void> {
  return removeKeyedDaemon(deps, "mgr", handle);
}
