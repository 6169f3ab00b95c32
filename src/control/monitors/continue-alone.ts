import { unitName } from "#ceph/daemons/deps.ts";
import { injectMonMap, monState, startMon, waitMonInQuorum } from "#ceph/daemons/mon/mon.ts";
import { readMonStore } from "#ceph/daemons/mon/mon-store.ts";
import { obstacleToContinuing } from "#ceph/plan/quorum-survivor.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { waitUntil } from "#process/wait-until.ts";
import type { CephNode } from "../ceph-node.ts";
import { monitorOutBody } from "../decisions.ts";
import type { Step, Undo } from "../engine/agent.ts";
import type { Executor } from "../engine/controller.ts";
import { because, done } from "../engine/done.ts";
import type { ExecutorTools } from "../engine/executor-deps.ts";
import { quorumOrNull } from "./quorum-or-null.ts";

const probeTimeoutMs = 3_000;
const quorumTimeoutMs = 90_000;

/**
 * Removes one of two monitors although they have no quorum. The decision's agent is the host of the surviving monitor.
 */
export function continueAloneExecutor({ ceph, sendToAgent, withdraw }: ExecutorTools): Executor {
  return async (entry, signal) => {
    const { handle } = monitorOutBody.parse(entry.body);
    const removed = because(`removed the monitor ${handle} from the map`, entry);
    const status = await quorumOrNull(ceph(), { deadlineMs: probeTimeoutMs, signal });
    if (status !== null && status.quorum.length > 0) {
      const isMapped = status.monMap.monitors.some(({ name }) => name === handle);
      if (isMapped) return withdraw(entry, "the monitors have a quorum again", signal);
      return done(removed, { epoch: status.monMap.epoch });
    }
    try {
      return done(removed, await sendToAgent(entry, null, signal));
    } catch (error) {
      if (!isMicrocephError(error, "RECOVERY_REFUSED")) throw error;
      return withdraw(entry, error.message, signal);
    }
  };
}

/**
 * The step that lets one of two monitors continue alone. It injects a monitor map that lists only this node's monitor.
 * The monitor is stopped first, so that its store cannot change between the safety check and the injection. Throws
 * RECOVERY_REFUSED if continuing alone could lose a change that the monitors have committed.
 */
export function continueAloneStep(node: CephNode): Step {
  const { deps, handle } = node;
  return ({ body }, { confirm, signal }) =>
    node.inOrder(async () => {
      const { handle: lost, monmapEpoch: epoch, withoutQuorum } = monitorOutBody.parse(body);
      const address = node.monAddress();
      if (address === null) throw new MicrocephError("RECOVERY_REFUSED", `${handle} has no monitor`);
      const running = await monState(deps, handle);
      const hasQuorum = running?.quorum.includes(handle) === true;
      if (hasQuorum && running.monMap.monitors.some(({ name }) => name === lost)) {
        throw new MicrocephError("RECOVERY_REFUSED", "the monitors have a quorum again");
      }
      if (!hasQuorum) {
        await deps.runner.stop(unitName("mon", handle));
        try {
          const store = await readMonStore(deps, handle, signal);
          const own = store.placed.filter(({ name }) => name === handle);
          const isAlone = store.epoch > epoch && own.length === store.placed.length;
          if (!isAlone) {
            const declaredDead = withoutQuorum?.declaredDead ?? false;
            const obstacle = obstacleToContinuing(store, { survivor: handle, lost, epoch, declaredDead });
            if (obstacle !== null) throw new MicrocephError("RECOVERY_REFUSED", obstacle);
            await confirm();
            await injectMonMap(deps, { handle, monitors: own, signal });
          }
        } finally {
          await startMon(deps, { handle, address });
        }
      }
      const { monMap } = await waitMonInQuorum(deps, handle, { deadlineMs: quorumTimeoutMs, signal });
      await node.applyMonMap(monMap);
      return { epoch: monMap.epoch };
    });
}

/** An injected map is never reverted, because the monitor may have committed changes under it. */
export function continueAloneUndo(node: CephNode): Undo {
  const { deps, handle } = node;
  return (body) =>
    node.inOrder(async () => {
      const { handle: lost, monmapEpoch } = monitorOutBody.parse(body);
      const address = node.monAddress();
      if (address === null) return true;
      await startMon(deps, { handle, address });
      const { monMap } = await waitUntil(`the monitor ${handle} to answer`, () => monState(deps, handle), {
        deadlineMs: quorumTimeoutMs,
      });
      return monMap.epoch <= monmapEpoch || monMap.monitors.some(({ name }) => name === lost);
    });
}
