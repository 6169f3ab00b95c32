import { z } from "zod";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { daemonPid } from "#ceph/daemons/deps.ts";
import { controlOsd } from "#ceph/daemons/osd/osd-control.ts";
import { authKey } from "#control/renew-key.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { mayStopOsd } from "#features/cluster/permits/facts.ts";
import { replaceKeyOnce, restartMemory, runsWithNewKey } from "#features/cluster/permits/single-restart.ts";
import { osdId } from "#ids/ids.ts";
import { begunMemory, defineJob } from "#node/define-job.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { pollUntil, waitUntil } from "#process/wait-until.ts";
import { upgradeEndpoints } from "./contract.ts";

const callMs = 30_000;
const deliveryMs = 120_000;
/** The member that asks for the new key waits ten minutes for this job. */
const restartDelayMs = 300_000;
/** From Ceph 18 on, this command replaces the key that a running daemon holds in memory. */
const liveCommand = "rotate-key";

/**
 * Replaces the key of an OSD on this node without restarting the OSD. No replica becomes unavailable, so this is safe
 * while data is degraded.
 */
export const liveOsdKeyJob = defineJob({
  kind: "disk.rekey-live",
  topic: null,
  request: z.object({ osd: z.int().min(0) }),
  result: upgradeEndpoints.rekeyOsdLive.result,
  memory: z.union([restartMemory, begunMemory]),
  needs: "member",
  run: async (request, tools) => {
    const { cluster, signal } = tools;
    const { deps } = cluster.deps.cephNode;
    const osd = osdId(request.osd);
    const entity = `osd.${osd}`;
    const isRunning = async (): Promise<boolean> => (await daemonPid(deps, "osd", osd)) !== null;

    if (!tools.isResumed && (await isRunning())) {
      const socket = deps.paths.adminSocket("osd", osd);
      const help = await askAdminSocket(socket, { prefix: "help" }, { deadlineMs: callMs, signal }).catch(
        () => null,
      );
      signal.throwIfAborted();
      if (!z.object({ [liveCommand]: z.string() }).safeParse(help).success) return { replaced: false };
    }
    if (await runsWithNewKey(tools, entity)) return { replaced: true };
    tools.report(10, `replacing the key of ${entity}`);
    await replaceKeyOnce(tools, osd, entity);

    const deliver = async (): Promise<true | undefined> => {
      // A stopped OSD reads the key from its directory when it starts.
      if (!(await isRunning())) return true;
      const ceph = commandsOf(cluster);
      const call = { deadlineMs: callMs, signal };
      try {
        await ceph.runWithInput(["tell", entity, liveCommand], await authKey(ceph, entity, call), call);
        return true;
      } catch (error) {
        signal.throwIfAborted();
        deps.log.warn({ osd, error: messageOf(error) }, "could not give a running OSD its new key yet");
        return undefined;
      }
    };
    const wait = { deadlineMs: deliveryMs, intervalMs: 2_000, signal };
    await waitUntil(`${entity} to accept its new key`, deliver, wait).catch(async () => {
      signal.throwIfAborted();
      tools.report(40, `waiting until the cluster can spare ${entity} for a restart`);
      const isSpare = async (): Promise<true | undefined> =>
        (await mayStopOsd(cluster, osd, { deadlineMs: callMs, signal })) || undefined;
      await pollUntil(isSpare, { ...wait, deadlineMs: restartDelayMs });
      // It restarts in any case. With its former key, the OSD would drop out of the cluster when its tickets expire.
      await controlOsd(deps, osd, "restart", { signal, onProgress: (text) => tools.report(50, text) });
    });
    return { replaced: true };
  },
});
