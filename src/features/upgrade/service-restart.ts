import { z } from "zod";
import type { Job } from "../../api/contract/jobs.ts";
import { unitName } from "../../ceph/daemons/deps.ts";
import { answersOnSocket, startKeyedDaemon } from "../../ceph/daemons/keyed-daemon.ts";
import { mgrPid } from "../../ceph/daemons/mgr.ts";
import { waitMonInQuorum } from "../../ceph/daemons/mon.ts";
import { waitUntil } from "../../ceph/daemons/wait-until.ts";
import type { RollingType } from "../../ceph/plan/rolling.ts";
import { renewKey } from "../../control/renew-key.ts";
import { evictRestartedManager } from "../../control/services/manager-mounts.ts";
import { MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import type { Call } from "../../node/call.ts";
import { defineJob } from "../../node/define-job.ts";
import { waitRgwServing } from "../s3/radosgw.ts";
import { restartParams } from "./contract.ts";

export type RestartedService = Exclude<RollingType, "osd">;

const servingMs = 120_000;

/** Throws NOT_FOUND where this node has no such daemon. */
export async function startRestart(service: RestartedService, rekey: boolean, call: Call): Promise<Job> {
  const { cephNode } = call.cluster.deps;
  const unit = unitName(service, cephNode.handle);
  if ((await cephNode.deps.runner.status(unit)) === undefined) {
    throw new MicrocephError("NOT_FOUND", `${unit} is not on this node`, { data: { service } });
  }
  return call.start(restartServiceJob, { service, rekey });
}

/** The job that restarts one of this node's daemons, with the program that is installed now, and waits for it. */
export const restartServiceJob = defineJob({
  kind: "service.restart",
  request: restartParams.extend({ rekey: z.boolean().default(false) }),
  needs: "member",
  run: async ({ service, rekey }, tools) => {
    const { cluster } = tools;
    const { cephNode } = cluster.deps;
    const { handle, deps } = cephNode;
    const unit = unitName(service, handle);
    tools.report(10, `${unit} is restarted`);
    const restart = async (): Promise<void> => {
      // The former key opens nothing from here on; killed now, this job gives it another one again.
      if (rekey && service !== "mon") await renewKey(cephNode, service, tools.signal);
      if (service === "nfs") {
        await cephNode.nfs.restart((text) => tools.report(50, text), tools.signal);
        return;
      }
      if (service === "mgr") {
        // What modules there are, and where, is found out anew.
        await deps.runner.stop(unit);
        await startKeyedDaemon(deps, service, handle);
      } else await deps.runner.restart(unit);
      const wait = { deadlineMs: servingMs, signal: tools.signal };
      if (service === "mon") await waitMonInQuorum(deps, handle, wait);
      else if (service === "rgw") await waitRgwServing(deps, handle, wait);
      // It serves nobody: images wait for it, wherever one of the others does not copy them meanwhile.
      else if (service !== "rbd-mirror") {
        const look = async (): Promise<true | undefined> =>
          (await answersOnSocket(deps, service, handle)) ? true : undefined;
        await waitUntil(`${unit} to answer`, look, wait);
      }
    };
    await (service === "mon" ? cephNode.inOrder(restart) : restart());
    if (service === "mgr") {
      const mounts = { ceph: () => cephNode.commands, pid: () => mgrPid(deps, handle), signal: tools.signal };
      await evictRestartedManager(handle, mounts).catch((error: unknown) =>
        deps.log.warn({ error: messageOf(error) }, "the mounts of the manager's former run stay"),
      );
    }
    await cluster.upkeep.settleFacts();
    return { service };
  },
});
