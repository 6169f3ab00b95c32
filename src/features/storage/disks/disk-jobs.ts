import { randomUUID } from "node:crypto";
import { hostname } from "node:os";
import { z } from "zod";
import { unchangedIf } from "#api/contract/outcome.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { controlOsd, type OsdAction, reportOsds, rotateOsdKey } from "#ceph/daemons/osd/osd-control.ts";
import { inheritZeroings } from "#ceph/daemons/osd/osd-erase.ts";
import { removeRemains } from "#ceph/daemons/osd/osd-remains.ts";
import { statDisk, surveyDisks, systemDeps, wipeDisk } from "#ceph/disks/disks.ts";
import { guessedClass } from "#ceph/disks/guessed-class.ts";
import { systemRoots } from "#ceph/disks/inventory.ts";
import { patternTest } from "#ceph/disks/match/pattern-test.ts";
import { readTable } from "#ceph/disks/partitions.ts";
import { groupId, isDamaged } from "#ceph/placement/damage.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { MemoryReconciler } from "#features/cluster/memory/memory-reconciler.ts";
import { newOsdWarnings } from "#features/cluster/memory/osd-warning.ts";
import { type SingleRestartRequest, singleRestartRequest } from "#features/cluster/permits/contract.ts";
import {
  permitRestart,
  type RestartWork,
  replaceKeyOnce,
  restartMemory,
  runsWithNewKey,
  wasRestarted,
} from "#features/cluster/permits/single-restart.ts";
import { type Loss, recordedLosses } from "#features/storage/snapshots/lost-data.ts";
import { type OsdId, osdId } from "#ids/ids.ts";
import { untilCephAnswers } from "#node/ceph-wait.ts";
import { begunMemory, defineJob, type JobKind } from "#node/define-job.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { RunsCephCommands } from "#node/member/member-roles.ts";
import { disksOfNewOsd } from "#node/member/osd-disks.ts";
import { commandsOf, commandsOnceKnown } from "#node/runtime-of.ts";
import { runProgram } from "#process/run-program.ts";
import { addDisks } from "./adding/add-disks.ts";
import { type AddRequestDraft, addRequest } from "./adding/add-request.ts";
import { desiredDisks } from "./adding/desired-disks.ts";
import { isClusterEncrypted } from "./adding/inherited-encryption.ts";
import { type JoinPlan, keepEmpty, prepareForDisks } from "./adding/joining-disks.ts";
import { systemReader } from "./bound-disks.ts";
import { diskEndpoints, type OsdResult } from "./contract.ts";
import { reservationAgainst } from "./replacing/reservations.ts";

/** Milliseconds that a job waits at most for what Ceph says of its OSDs. */
const refreshTimeoutMs = 1_000;
const okMs = 5_000;
/** How long a disk may take to answer before `--all-available` and `--osd-match` skip it. It may be asleep. */
const spinUpMs = 45_000;

/** The job of `disk add` on this node. */
export const addDisksJob = defineJob({
  kind: "disk.add",
  request: addRequest,
  result: diskEndpoints.addDisks.result,
  memory: desiredDisks,
  needs: "member",
  run: async (request, tools) => {
    const { cluster, daemon } = tools;
    // Taken up again after a crash, Ceph itself may be starting still.
    if (tools.isResumed) await untilCephAnswers(cluster, tools);
    await commandsOnceKnown(cluster, tools);
    const node = cluster.deps.cephNode;
    const call = { deadlineMs: request.dryRun ? 10_000 : 60_000, signal: tools.signal };
    let plan: JoinPlan | undefined;
    const result = await addDisks(
      request as AddRequestDraft,
      {
        daemons: node.deps,
        ceph: () => commandsOf(cluster),
        isClusterEncrypted: () => isClusterEncrypted(cluster, call),
        newUuid: randomUUID,
        inspect: (path) => statDisk(path),
        reservationOf: (path) => reservationAgainst(tools.id, path, daemon.jobs.list()),
        reader: systemReader,
        survey: async () => surveyDisks(await daemon.diskOwners(), systemDeps, spinUpMs),
        readTable: (path) => readTable(path, { run: runProgram }),
        patternTest: patternTest(),
        host: hostname().split(".")[0] ?? "",
        guard: node.deps.guard,
        wipe: (device) => wipeDisk(device),
        roots: systemRoots,
        run: runProgram,
        exclusive: (keys, act) => daemon.diskTurns.run(keys, act),
        beforeJoining: async (osds) => {
          const disks = osds.map(async ({ source }) => ({
            sizeBytes: source.bytes,
            disks: await disksOfNewOsd(source.kind === "device" ? source.path : node.deps.paths.data),
            deviceClass:
              request.deviceClass ??
              (await guessedClass(source.kind === "device" ? source.path : node.deps.paths.data)),
          }));
          const { replaces, dryRun } = request;
          plan = await prepareForDisks(cluster, { disks: await Promise.all(disks), replaces, dryRun }, call);
          return [...plan.warnings];
        },
        onRegistered: async (osd) => {
          if (plan?.keepsEmpty) await keepEmpty(cluster, osd, call);
        },
        warningsFor: async (newOsds) => {
          if (newOsds === 0) return [];
          // The reconciler logs its own failures, and none of them is a reason to refuse a disk.
          const memory = await daemon
            .resident(MemoryReconciler)
            .reconcile()
            .catch(() => null);
          return memory === null ? [] : newOsdWarnings(memory, newOsds);
        },
        onUp: () => {
          cluster.reconcilers.publishFacts();
          cluster.cephView.refresh();
        },
      },
      tools,
    );
    await inheritZeroings(node.deps, { zeroings: cluster.deps.zeroings, roots: systemRoots }).catch(
      // Any error: the OSDs exist, and the notice that stays is true.
      (error: unknown) =>
        cluster.deps.log.warn({ error: messageOf(error) }, "could not end the notice about a reused disk"),
    );
    await daemon.disks.refresh();
    await shown(cluster);
    return result;
  },
});

/** Who asks once the job has ended sees what it did, by the word of this node and of Ceph. */
async function shown({
  reconcilers,
  cephView,
}: Pick<MemberContext, "cephView" | "reconcilers">): Promise<void> {
  await Promise.all([reconcilers.settleFacts(), cephView.renewed(refreshTimeoutMs)]);
}

/** Whether data is out of reach while this one is stopped; it is stopped all the same, also where Ceph cannot say. */
async function isNeeded(cluster: RunsCephCommands, osd: OsdId, signal: AbortSignal): Promise<boolean> {
  const { commands } = cluster.deps.cephNode;
  const mayStop = await commands?.okToStop([osd], { deadlineMs: okMs, signal }).catch(() => null);
  return mayStop === false;
}

/**
 * The jobs of `disk restart`, `disk stop`, `disk start` and `disk rotate-key` on this node, and the one that gives an OSD
 * another key to Ceph.
 */
const controlJob = (
  action: OsdAction | "rotate-key" | "rekey",
): JobKind<{ readonly osd: number } & SingleRestartRequest, OsdResult> =>
  defineJob({
    kind: `disk.${action}`,
    request: z.object({ osd: z.int().min(0), ...singleRestartRequest.shape }),
    result: diskEndpoints.restartOsd.result,
    memory: z.union([restartMemory, begunMemory]),
    needs: "member",
    run: async ({ osd, ...permission }, tools) => {
      if (action === "restart" && (await wasRestarted(tools, { kind: "osd", osd })))
        return controlOsdHere("start", osdId(osd), tools);
      if (action === "rekey" && (await runsWithNewKey(tools, `osd.${osd}`)))
        return controlOsdHere("start", osdId(osd), tools);
      if (action === "start") {
        const before = (await reportOsds(tools.cluster.deps.cephNode.deps)).find((one) => one.osd === osd);
        const wasRunning = before?.state === "running" && before.reason === null;
        return { ...(await controlOsdHere(action, osdId(osd), tools)), ...unchangedIf(wasRunning) };
      }
      if (action === "restart" || action === "rekey") {
        const permit = await permitRestart(tools, { kind: "osd", osd }, permission);
        await permit?.confirm(tools.signal);
      }
      if (action === "stop" && permission.holder !== undefined) {
        // The holder's check says nothing once this job has been interrupted.
        if (tools.isResumed)
          throw new MicrocephError(
            "CANCELLED",
            `the stop of osd.${osd} was interrupted, and must be checked again`,
          );
        tools.remember({ begun: true });
      }
      return controlOsdHere(action, osdId(osd), tools);
    },
  });
export const osdJobs = {
  restart: controlJob("restart"),
  stop: controlJob("stop"),
  start: controlJob("start"),
  "rotate-key": controlJob("rotate-key"),
  rekey: controlJob("rekey"),
} as const;

/** The given-up objects in groups that are inconsistent. In a group that is not clean, an OSD may just be behind. */
async function remainsOf(cluster: MemberContext, signal: AbortSignal): Promise<Loss["objects"]> {
  const objects = recordedLosses(cluster).flatMap((one) => one.objects);
  if (objects.length === 0 || !cluster.cephView.groupStates.some((state) => state.includes("inconsistent")))
    return [];
  const { pools } = await cluster.deps.cephNode.placement.read({ signal, brief: true });
  const groups = pools.flatMap((pool) =>
    pool.groups.flatMap((group, index) =>
      isDamaged(group) && /\bclean\b/.test(group.state) ? groupId(pool, index) : [],
    ),
  );
  return objects.filter(({ group }) => groups.includes(group));
}

async function controlOsdHere(
  action: keyof typeof osdJobs,
  osd: OsdId,
  tools: RestartWork,
): Promise<OsdResult> {
  const { cluster, daemon } = tools;
  tools.report(10, `osd.${osd}: ${action}`);
  const { deps } = cluster.deps.cephNode;
  const needed = action === "stop" && (await isNeeded(cluster, osd, tools.signal));
  const wait = { signal: tools.signal, onProgress: (text: string): void => tools.report(50, text) };
  if (action === "rotate-key") {
    // Two changes of one key at a time would each undo the other's half.
    await daemon.diskTurns.run([`key of osd.${osd}`], () => rotateOsdKey(deps, osd));
  } else if (action === "rekey") {
    await daemon.diskTurns.run([`key of osd.${osd}`], () => replaceKeyOnce(tools, osd, `osd.${osd}`));
    // One that was stopped stays so, and has the key for its next start.
    const own = (await listLocalOsds(deps)).find((one) => one.osd === osd);
    if (own?.stopped === false) await controlOsd(deps, osd, "restart", wait);
  } else {
    const remains = action === "restart" ? await remainsOf(cluster, tools.signal) : [];
    const whileStopped = (): Promise<void> => removeRemains(deps, osd, remains, wait);
    await controlOsd(deps, osd, action, { ...wait, whileStopped });
  }
  await shown(cluster);
  return needed
    ? {
        osd,
        warning: `some data is unavailable while osd.${osd} is stopped; to start it again, run: microceph disk start ${osd}`,
      }
    : { osd };
}
