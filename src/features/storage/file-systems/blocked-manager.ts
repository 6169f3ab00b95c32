import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { managers, untilManagerIsAvailable } from "#control/services/fail-over.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";

const probeMs = 15_000;
const restartMs = 120_000;

/**
 * Restarts the active manager if its module `volumes` does not answer. That module runs one command at a time, so a
 * command that waits for lost data blocks the commands for all shares. Removing the file system does not end that wait.
 * Throws DEADLINE_EXCEEDED if no manager returns.
 */
export async function restartBlockedManager(
  ceph: CephCommands,
  call: CallOptions & { readonly signal: AbortSignal },
  onRestart: () => void,
): Promise<void> {
  const { isAvailable, activeId } = await managers(ceph, call);
  if (!isAvailable || !(await isBlocked(ceph, call))) return;
  onRestart();
  await ceph.run(["mgr", "fail", String(activeId)], call);
  await untilManagerIsAvailable(ceph, call, { deadlineMs: restartMs, intervalMs: 500, signal: call.signal });
}

async function isBlocked(ceph: CephCommands, call: CallOptions): Promise<boolean> {
  try {
    await ceph.run(["fs", "volume", "ls"], { ...call, deadlineMs: probeMs });
    return false;
  } catch (error) {
    // A refusal is an answer too.
    if (isMicrocephError(error, "CEPH_REFUSED")) return false;
    if (isMicrocephError(error, "DEADLINE_EXCEEDED")) return true;
    throw error;
  }
}
