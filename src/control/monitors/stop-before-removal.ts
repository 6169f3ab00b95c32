// Ceph 20.2.4's monitor crashes when a monitor that is no longer in its map pings it (https://tracker.ceph.com/issues/71259).
import { type AdminRequest, askAdminSocket } from "#ceph/command/admin-socket.ts";
import type { MonStatus } from "#ceph/command/commands.ts";
import { sendsBanner } from "#ceph/daemons/listens.ts";
import { electWithout, lives } from "#ceph/daemons/mon/elect-without.ts";
import { monState } from "#ceph/daemons/mon/mon.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import { withDeadline } from "#process/deadline.ts";
import type { Entry } from "#state/journal/types.ts";
import type { CephNode } from "../ceph-node.ts";
import { monitorOutBody } from "../decisions.ts";
import type { Step } from "../engine/agent.ts";
import type { ExecutorDeps } from "../engine/executor-deps.ts";
import { handOver } from "../engine/hand-over.ts";

const taskTimeoutMs = 15_000;
/** A monitor that has not been removed after this time starts again, because the quorum may need it. */
const pauseMs = 30_000;
/** How long the election without the stopped monitor may use the short timeout. */
const electionMs = 2_000;

/**
 * Asks the host of a leaving monitor to stop it, and the monitors' next leader to call an election without it. The
 * removal continues if a host fails to do so. The entry is not marked as handed, because the stop ends by itself.
 */
export async function stopBeforeRemoval(
  deps: Pick<ExecutorDeps, "alive" | "sendTask" | "restamp" | "current">,
  entry: Entry,
  quorum: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { handle } = monitorOutBody.parse(entry.body);
  const nextLeader = quorum.includes(handle) ? quorum.filter((name) => name !== handle).slice(0, 1) : [];
  try {
    for (const name of [handle, ...nextLeader]) {
      const peer = deps.alive().get(name);
      if (peer === undefined) return;
      await withDeadline({ deadlineMs: taskTimeoutMs, signal }, `the task for ${name}`, (until) =>
        handOver(deps, entry, peer, null, until),
      );
    }
  } catch (error) {
    if (signal.aborted || !isMicrocephError(error)) throw error;
  }
}

/**
 * Whether the quorum may need this monitor. The monitors take ten seconds to notice that one of them has died, so the
 * others must answer now. During an election, the quorum is empty.
 */
async function isNeeded({ name: own, state, quorum, monMap }: MonStatus): Promise<boolean> {
  if (state === "probing" || state === "synchronizing") return false;
  const others = monMap.monitors.filter(({ name }) => name !== own && quorum.includes(name));
  const answers = await Promise.all(others.map((monitor) => lives(monitor, sendsBanner)));
  return answers.filter(Boolean).length * 2 <= monMap.monitors.length;
}

/** The step of both hosts. */
export function stopBeforeRemovalStep(node: CephNode): Step {
  const { deps, handle } = node;
  const ask = (request: AdminRequest): Promise<Json> =>
    askAdminSocket(deps.paths.adminSocket("mon", handle), request);
  return async ({ body }, { confirm, signal }) => {
    const { handle: leaving } = monitorOutBody.parse(body);
    if (leaving !== handle) return electWithout(leaving, { ask, takeOverMs: electionMs, signal });
    return node.inOrder(async () => {
      await confirm();
      const status = await monState(deps, handle);
      if (status === undefined || (await isNeeded(status))) return false;
      await node.pauseMonitor(pauseMs);
      return true;
    });
  };
}
