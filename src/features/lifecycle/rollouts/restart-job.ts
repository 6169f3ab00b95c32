import { z } from "zod";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { watchPauses } from "#features/cluster/maintenance/planned-outage.ts";
import { rollingMemory } from "#features/cluster/restarts/restart-in-turn.ts";
import { rollingKinds, untilTurn } from "#features/cluster/restarts/restart-turn.ts";
import { upgradeRequest } from "#features/lifecycle/upgrade/contract.ts";
import { runUpgrade } from "#features/lifecycle/upgrade/upgrade.ts";
import { logDetailsOf } from "#health/log-quote.ts";
import { defineJob } from "#node/define-job.ts";
import { retryWhile } from "#process/wait-until.ts";
import { restartRequest, rolloutEndpoints } from "./contract.ts";
import { type StopBody, stopBody } from "./decisions.ts";
import { openTurnOf, recordedFaultOf, rolloutsOf } from "./progress.ts";
import { recordOnLeader } from "./record.ts";

/**
 * The step `restart-daemons`, which does the work of `cluster upgrade run` and continues if its member loses the lease.
 * It records its failure in the journal before another restart may begin, so no leader tries a failed program again.
 */
export const restartJob = defineJob({
  kind: rollingKinds.update,
  topic: null,
  request: restartRequest,
  result: rolloutEndpoints.restartForRollout.result,
  memory: z.union([rollingMemory, z.object({ stop: stopBody.nullable() })]),
  needs: "ceph",
  cancellable: true,
  run: async ({ rollout: id }, work) => {
    const { cluster, signal, memory, isResumed } = work;
    async function fail(stop: StopBody): Promise<never> {
      work.remember({ stop });
      const patience = { deadlineMs: Number.POSITIVE_INFINITY, intervalMs: 1_000, signal };
      await retryWhile(isMicrocephError, () => recordOnLeader(cluster, { stop }, signal), patience);
      throw new MicrocephError("PROGRAM_FAILED", stop.fault ?? "", { data: logDetailsOf(stop) });
    }
    if (memory !== null && "stop" in memory && memory.stop !== null) return fail(memory.stop);
    await untilTurn(work);
    const rollout = rolloutsOf(cluster.journal.entries()).find(({ body }) => body.id === id);
    const turn = rollout && recordedFaultOf(rollout) === undefined ? openTurnOf(rollout)?.turn : undefined;
    if (turn?.action !== "restart-daemons")
      throw new MicrocephError(
        "CANCELLED",
        "no daemon was restarted, because this step of the update has ended",
      );

    if (!isResumed) work.remember({ stop: null });
    const watch = watchPauses(cluster, signal);
    const endWatch = (): Promise<number | null> => watch.stop().then((ms) => (isResumed ? null : ms));
    try {
      await runUpgrade(upgradeRequest.parse({ accept_downtime: turn.interrupts === true }), work);
      return { pauseMs: await endWatch() };
    } catch (error) {
      const pauseMs = await endWatch();
      signal.throwIfAborted();
      const fault = `the restart of the daemons failed: ${messageOf(error)}`.slice(0, 1000);
      return fail({ rollout: id, fault, pauseMs, ...(isMicrocephError(error) && logDetailsOf(error.data)) });
    }
  },
});
