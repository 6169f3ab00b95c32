import { mdsCapabilities, mgrCapabilities } from "#ceph/config/keyring.ts";
import { useBuildTimers } from "#ceph/daemons/build-timers.ts";
import { daemonPid, unitName } from "#ceph/daemons/deps.ts";
import { startKeyedDaemon } from "#ceph/daemons/keyed-daemon.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { DaemonKind, LocalNode } from "./daemon-kind.ts";
import { failOver } from "./fail-over.ts";
import { hostUser, KeyOnlyDaemon, waitForAdminSocket, withoutConfig } from "./key-only-daemon.ts";
import { evictRestartedManager } from "./manager-mounts.ts";

export const managerKind: DaemonKind = {
  type: "mgr",
  title: "manager",
  ...withoutConfig,
  cephx: hostUser(mgrCapabilities),
  // Fail an active manager over to a standby first. Otherwise Ceph would wait for it until its grace period ends.
  beforeRemoval: (handle, ceph, call) => failOver(ceph, "mgr", handle, call),
  daemon: (node) =>
    new KeyOnlyDaemon("mgr", node, {
      start: () => startKeyedDaemon(node, "mgr", node.handle),
      afterDeployment: () => useBuildTimers(node.paths, "mgr", node.handle),
      restart: (signal) => restartManager(node, signal),
    }),
};

export const metadataServerKind: DaemonKind = {
  type: "mds",
  title: "metadata server",
  ...withoutConfig,
  cephx: { ...hostUser(mdsCapabilities), formerCapabilities: { mds: "allow *", osd: "allow *" } },
  beforeRemoval: (handle, ceph, call) => failOver(ceph, "mds", handle, call),
  daemon: (node) =>
    new KeyOnlyDaemon("mds", node, { start: () => startKeyedDaemon(node, "mds", node.handle) }),
};

/**
 * The kinds of daemons that every cluster has: managers and metadata servers. `monitors/ceph-planner.ts` places them
 * automatically. The operator can only enable or disable them on particular members.
 */
export const coreKinds: readonly DaemonKind[] = [managerKind, metadataServerKind];

async function restartManager(node: LocalNode, signal: AbortSignal): Promise<void> {
  const { handle } = node;
  // Stop and start the manager instead of asking its supervisor to restart it. Only a full start detects again which
  // manager modules are installed.
  await node.runner.stop(unitName("mgr", handle));
  await startKeyedDaemon(node, "mgr", handle);
  await waitForAdminSocket(node, "mgr", signal);
  await evictRestartedManager(handle, {
    ceph: node.commands,
    pid: () => daemonPid(node, "mgr", handle),
    signal,
  }).catch((error: unknown) =>
    node.log.warn(
      { error: messageOf(error) },
      "could not close the CephFS sessions of the manager's previous process",
    ),
  );
}
