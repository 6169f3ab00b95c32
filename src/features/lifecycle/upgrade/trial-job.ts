import { z } from "zod";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { unitName } from "#ceph/daemons/deps.ts";
import { answersOnSocket } from "#ceph/daemons/keyed-daemon.ts";
import { controlOsd } from "#ceph/daemons/osd/osd-control.ts";
import { UnitDirectory } from "#ceph/runner/unit-directory.ts";
import { kinds as decisionKinds } from "#control/decisions.ts";
import { permitRestart, restartMemory } from "#features/cluster/permits/single-restart.ts";
import { osdId } from "#ids/ids.ts";
import { defineJob } from "#node/define-job.ts";
import { previousPackage } from "#node/installation/previous-package.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { activeRuntime, runtimeOverride } from "#process/runtime.ts";
import { trialRequest, upgradeEndpoints } from "./contract.ts";
import { keepsExiting, type TriedDaemon, tryRuntime } from "./daemon-trial.ts";
import { recordTrial } from "./last-trial.ts";
import { outdatedUnits } from "./runtime-switch.ts";
import { restartMonitor, withVirtualIpPassed } from "./service-restart.ts";

/** The clients of a share wait meanwhile, and must not wait longer than in a failover. */
const answerMs = { share: 20_000, service: 40_000, ceph: 60_000 };
const registeredMds = z.object({ state: z.string().regex(/^up:(?!boot)/) });

/** Restarts one of this node's daemons from the runtime of an unfinished update. */
export const trialJob = defineJob({
  kind: "daemon.try",
  topic: null,
  request: trialRequest,
  result: upgradeEndpoints.tryDaemon.result,
  memory: restartMemory.extend({ shares: z.array(z.string()).optional() }),
  needs: "member",
  run: async ({ type, id, ...permission }, tools) => {
    const { cluster, signal, isResumed } = tools;
    const { cephRuntime } = tools.daemon;
    const { cephNode, store, now } = cluster.deps;
    const unit = unitName(type, id);
    // A member that was updated by hand has no candidate.
    const runtime = (cephRuntime.candidate ?? cephRuntime.pending)?.runtime ?? activeRuntime();
    const used = await new UnitDirectory(cephNode.deps.paths.supervisors, unit).runtime();
    // The caller checks the cluster again before it repeats an interrupted trial.
    if (used === undefined || (isResumed && used !== runtime)) return {};
    const local = cephNode.daemons.all().find(({ kind }) => kind.type === type)?.daemon;
    const workingShares = async (limit: AbortSignal): Promise<readonly string[]> =>
      (await local?.workingShares?.(limit)) ?? [];
    const shares = tools.memory?.shares ?? [...(await workingShares(AbortSignal.timeout(answerMs.ceph)))];
    if (!isResumed && (type === "mon" || type === "osd")) {
      const scope =
        type === "mon" ? ({ kind: "mon", name: id } as const) : ({ kind: "osd", osd: Number(id) } as const);
      await cephRuntime.beforeStoreOpens();
      await (await permitRestart(tools, scope, permission))?.confirm(signal);
    } else tools.remember({ pid: null, shares });
    tools.report(10, `trying the new version of ${unit}`);
    const daemon: TriedDaemon = {
      ...triedDaemon(cluster, type, id, (text) => tools.report(50, text)),
      lostShares: async (limit) => [...new Set(shares).difference(new Set(await workingShares(limit)))],
    };
    // If a host is too slow for a rollout, the owner can finish the update with `cluster upgrade run`.
    const isPatient = !cluster.journal.openEntries().some(({ kind }) => kind === decisionKinds.turn);
    const trial = { runtime, isStarted: isResumed, isPatient, signal };
    const act = (): Promise<void> => tryRuntime(cephNode.deps, daemon, trial);
    // The gateways that move are tried next. If their grace period ended first, the clients would wait for a second one.
    const moveAndAct = (): Promise<void> => withVirtualIpPassed(type, tools, act, { awaitsClients: false });
    await recordTrial(store, now, unit, isResumed ? act : moveAndAct);
    await cluster.reconcilers.settleFacts();
    return {};
  },
});

function triedDaemon(
  member: MemberContext,
  type: string,
  id: string,
  report: (text: string) => void,
): TriedDaemon {
  const { cephNode } = member.deps;
  const { deps, kinds, daemons } = cephNode;
  const { name } = member.options.settings;
  const unit = unitName(type, id);
  const restart: TriedDaemon["restart"] = (signal, options) => {
    if (type === "osd") return controlOsd(deps, osdId(Number(id)), "restart", { signal, onProgress: report });
    if (type === "mon") return restartMonitor(member, signal);
    return daemons.of(kinds.daemon(type)).restart({ report, signal, ...options });
  };
  const service = kinds.services.find((kind) => kind.type === type);
  if (service === undefined) {
    const answers = async (signal: AbortSignal): Promise<boolean> => {
      if (type !== "mds") return answersOnSocket(deps, type, id);
      // The active server is restarted last, and needs a standby that the monitors know.
      const status = askAdminSocket(
        deps.paths.adminSocket(type, id),
        { prefix: "status" },
        { deadlineMs: 1000, signal },
      );
      const [reply] = await Promise.allSettled([status]);
      return reply.status === "fulfilled" && registeredMds.safeParse(reply.value).success;
    };
    return {
      title: `${unit} on ${name}`,
      units: [unit],
      answerMs: answerMs.ceph,
      mayKill: false,
      restart,
      answers,
    };
  }
  return {
    title: `the ${service.title} on ${name}`,
    units: [unit, ...(service.extraUnits ?? []).map((extra) => unitName(extra, id))],
    answerMs: service.probeAt === undefined ? answerMs.service : answerMs.share,
    // A killed haproxy would leave its workers behind.
    mayKill: service.cephx !== null,
    restart,
    answers: async (signal) => !(await daemons.of(service).probe?.(signal)),
  };
}

/** Returns a daemon to the active runtime if it keeps exiting after its trial, as a standby may when it takes over. */
export function lateFailureReconciler(member: MemberContext): Reconciler {
  const { cephNode, log } = member.deps;
  return {
    triggers: [],
    failureMessage: "could not return a daemon to its previous version",
    run: async (signal) => {
      if (previousPackage(member.options.settings.stateDir) === null) return;
      for (const unit of await outdatedUnits(cephNode.deps)) {
        const status = await cephNode.deps.runner.status(unit);
        if (status === undefined || !keepsExiting(status) || runtimeOverride(unit) !== undefined) continue;
        log.warn({ unit }, "returning a daemon that keeps exiting to its previous version");
        const id = unit.slice(unit.indexOf(".") + 1);
        await triedDaemon(member, cephNode.kinds.typeOfUnit(unit), id, () => undefined).restart(signal);
      }
    },
  };
}
