import { z } from "zod";
import type { ReplyOf } from "#api/contract/endpoint.ts";
import { unitName } from "#ceph/daemons/deps.ts";
import { waitMonInQuorum } from "#ceph/daemons/mon/mon.ts";
import { followingKinds } from "#control/services/follow-virtual-ip.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { singleRestartRequest } from "#features/cluster/permits/contract.ts";
import {
  permitRestart,
  replaceKeyOnce,
  restartMemory,
  runsWithNewKey,
  wasRestarted,
} from "#features/cluster/permits/single-restart.ts";
import { untilServicesAnswer } from "#features/cluster/services/answers.ts";
import { passVirtualIp } from "#features/cluster/services/planned-moves.ts";
import type { Call } from "#node/call.ts";
import { defineJob, type MemberWork } from "#node/define-job.ts";
import { virtualIpHolders } from "#node/services/placed-report.ts";
import { waitUntil } from "#process/wait-until.ts";
import { restartParams, upgradeEndpoints } from "./contract.ts";

const quorumTimeoutMs = 120_000;
/** A gateway may wait three minutes for its metadata server before it starts. */
const startTimeoutMs = 240_000;
const jobRequest = restartParams.extend({ ...singleRestartRequest.shape, rekey: z.boolean().default(false) });

/** Throws NOT_FOUND if this node has no such daemon. */
export async function startRestart(
  { service, rekey = false, ...permission }: z.input<typeof jobRequest>,
  call: Call,
): Promise<ReplyOf<typeof upgradeEndpoints.restartService>> {
  const { cephNode } = call.cluster.deps;
  const unit = unitName(service, cephNode.handle);
  if ((await cephNode.deps.runner.status(unit)) === undefined) {
    throw new MicrocephError("NOT_FOUND", `${unit} is not on this node`, { data: { service } });
  }
  return call.start(restartServiceJob, { service, rekey, ...permission });
}

/** Restarts one of this node's daemons with the installed binaries, and waits until the daemon serves. */
export const restartServiceJob = defineJob({
  kind: "service.restart",
  request: jobRequest,
  result: upgradeEndpoints.restartService.result,
  memory: restartMemory,
  needs: "member",
  run: async ({ service, rekey, ...permission }, tools) => {
    const { cluster, signal } = tools;
    const { cephNode } = cluster.deps;
    const { handle, deps } = cephNode;
    const unit = unitName(service, handle);
    const monitor = { kind: "mon", name: handle } as const;
    const stopsMonitor = service === "mon" && !(await wasRestarted(tools, monitor));
    const permit = stopsMonitor ? await permitRestart(tools, monitor, permission) : undefined;
    tools.report(10, `restarting ${unit}`);
    if (service === "mon") {
      await cephNode.inOrder(async () => {
        await permit?.confirm(signal);
        if (stopsMonitor)
          await tools.daemon.cephRuntime.withCorrectedVersion(unit, () => deps.runner.restart(unit));
        await waitMonInQuorum(deps, handle, { deadlineMs: quorumTimeoutMs, signal });
      });
    } else {
      const daemon = cephNode.daemons.of(cephNode.kinds.daemon(service));
      if (await runsWithNewKey(tools, unit)) {
        const answers = async (): Promise<true | undefined> => !(await daemon.probe?.(signal)) || undefined;
        await waitUntil(`${unit} to answer`, answers, {
          deadlineMs: startTimeoutMs,
          intervalMs: 500,
          signal,
        });
      } else {
        if (rekey) await replaceKeyOnce(tools, service, unit);
        await withVirtualIpPassed(service, tools, () =>
          daemon.restart({ report: (text) => tools.report(50, text), signal, isPlanned: !rekey }),
        );
      }
    }
    await cluster.reconcilers.settleFacts();
    return { service };
  },
});

/** Restarts this node's monitor, and waits until it is in quorum. The caller needs a permit. */
export function restartMonitor(
  { deps: { cephNode } }: MemberWork["cluster"],
  signal: AbortSignal,
): Promise<void> {
  const { handle, deps } = cephNode;
  return cephNode.inOrder(async () => {
    await deps.runner.restart(unitName("mon", handle));
    await waitMonInQuorum(deps, handle, { deadlineMs: quorumTimeoutMs, signal });
  });
}

/** Runs a daemon's restart. If that daemon holds the virtual IP, the address and its gateways move to another host. */
export async function withVirtualIpPassed(
  service: string,
  { cluster, signal, report }: MemberWork,
  restart: () => Promise<void>,
  { awaitsClients = true } = {},
): Promise<void> {
  const { kinds } = cluster.deps.cephNode;
  const holdsVirtualIp =
    kinds.services.some(({ type, virtualIp }) => type === service && virtualIp !== undefined) &&
    virtualIpHolders(cluster).includes(cluster.self);
  if (!holdsVirtualIp) return restart();
  await passVirtualIp(cluster, signal);
  await restart();
  const followers = followingKinds(kinds, cluster.document.view().services);
  const onWait = (problems: string): void => report(80, `waiting, because ${problems}`);
  await untilServicesAnswer(cluster, signal, { kinds: followers, awaitsClients, onWait });
}
