import { useBootTimers } from "#ceph/daemons/build-timers.ts";
import { daemonPid, unitName } from "#ceph/daemons/deps.ts";
import { lowerMgrPriority } from "#ceph/daemons/mgr.ts";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { Handle } from "#ids/ids.ts";
import type { CephNodeDeps } from "./ceph-node-deps.ts";
import { evictFormerManager, type FormerMountsDeps } from "./services/manager-mounts.ts";

/**
 * How long to wait for the monitor's admin socket, through which the monitor's timers are shortened after a boot.
 * microcephd restores the default timers after a delay, and this timeout must be well below that delay.
 */
const monitorListenTimeoutMs = 15_000;

/**
 * Speeds up the start of this node's monitor and manager after an outage, so that clients wait less. `before` is the
 * status of the units when microcephd started. Never rejects.
 */
export async function speedUpAfterBoot(
  { handle, deps }: { readonly handle: Handle; readonly deps: CephNodeDeps },
  before: readonly UnitStatus[],
  { ceph, signal }: Pick<FormerMountsDeps, "ceph" | "signal">,
): Promise<void> {
  const hadDied = (type: "mon" | "mgr"): boolean =>
    before.some(({ unit, pid }) => unit === unitName(type, handle) && pid === null);
  await Promise.all([
    hadDied("mon") && useBootTimers(deps.paths, handle, { deadlineMs: monitorListenTimeoutMs, signal }),
    hadDied("mgr") && lowerMgrPriority(deps, handle),
    hadDied("mgr") && evictFormerManager(handle, { ceph, pid: () => daemonPid(deps, "mgr", handle), signal }),
  ]).catch((error) =>
    deps.log.debug(
      { error: messageOf(error) },
      "could not speed up Ceph's start; Ceph starts at its normal speed",
    ),
  );
}
