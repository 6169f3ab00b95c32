import { z } from "zod";
import type { ReplyOf, ResultOf } from "#api/contract/endpoint.ts";
import type { CallOptions, CephCommands, OsdDumpEntry } from "#ceph/command/commands.ts";
import { listLocalOsds, osdWithUuid } from "#ceph/daemons/osd/osd.ts";
import { type DiskIdentity, diskIdentity } from "#ceph/disks/disk-identity.ts";
import { statDisk } from "#ceph/disks/disks.ts";
import { erasureObstacle } from "#ceph/placement/erasure.ts";
import { readReported } from "#ceph/placement/read-reported.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { erasureFacts } from "#features/cluster/permits/erasure-facts.ts";
import { bytesAboveWeight } from "#features/storage/capacity/unused-space.ts";
import { mayRun, say, toSee, withCommand, worded } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import type { Json } from "#ids/json.ts";
import { type Call, publicJobOf } from "#node/call.ts";
import { untilCephAnswers } from "#node/ceph-wait.ts";
import { defineJob, type MemberWork, type Remembers } from "#node/define-job.ts";
import type { JobTools } from "#node/jobs.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers, PredictsPlacement } from "#node/member/member-roles.ts";
import { commandsOf, daemonDepsOf, runtimeOf } from "#node/runtime-of.ts";
import type { OsdRemoval } from "#state/document/cluster-document.ts";
import type { AddRequestDraft } from "../adding/add-request.ts";
import { bindDisks, needsPins, pinContents } from "../bound-disks.ts";
import { type DiskReport, diskEndpoints } from "../contract.ts";
import { addDisksJob } from "../disk-jobs.ts";
import { entryOf } from "../removing/disk-removal.ts";
import { replacedWarnings } from "../removing/readable-warnings.ts";
import { untilPurged, withdrawRemoval } from "../removing/removal-request.ts";
import { addFirstJob } from "./add-first.ts";
import { forgetTraits, inheritedFields, storedTraits, storeTraits, traitsOf } from "./inherited-parts.ts";
import { isAlreadyReplaced, replacementKind } from "./repeated-replacement.ts";
import {
  checkNewDisk,
  type DiskReplacementRequest,
  predictReplacement,
  replacementRequest,
} from "./replacement-check.ts";
import { bindReplacement, confirmReplacement, proveNewDisk } from "./replacement-disks.ts";
import { confirmStillFailed, keepsOldDisk } from "./replacement-order.ts";

/** Long enough for the monitors to find each other again after a host died. */
const callMs = 60_000;
/** How often a waiting replacement checks that its disks are still there. */
const confirmIntervalMs = 5_000;

const memorySchema = z.object({
  /** Of the OSD that goes; null when it was destroyed before. */
  uuid: z.uuid().nullable(),
  /** Whether the request that it goes has been said. */
  wished: z.boolean(),
  mode: z.enum(["replace", "replace-now"]),
  /** The result of `bindReplacement`. */
  disks: z.array(diskIdentity).optional(),
  /** What `disk add` remembers, once the old one is out. */
  add: z.custom<Json>(),
});
type Memory = Readonly<z.infer<typeof memorySchema>>;

/** What a replacement is made of; each part may be done again. */
export interface ReplacementParts<Result = unknown> {
  check(): Promise<Memory>;
  /** Identifies the disks of the new OSD, and tests the new disk. */
  bind(uuid: string | null): Promise<DiskIdentity[]>;
  /** Throws if these disks can no longer be used. */
  confirm(disks: readonly DiskIdentity[]): Promise<void>;
  /** Withdraws the request for the OSD's removal. */
  withdraw(uuid: string): Promise<void>;
  /** Requests the OSD's removal. */
  requestRemoval(uuid: string, mode: Memory["mode"]): void;
  /**
   * Waits until the old OSD is removed from Ceph, and until its disk is erased if that disk is on this node. Calls
   * `confirm` while it waits, and withdraws the removal request if `confirm` throws.
   */
  gone(uuid: string, confirm: () => Promise<void>): Promise<void>;
  /** Creates the new OSD, as `disk add` does. */
  add(
    tools: Pick<JobTools, "signal" | "memory" | "remember" | "report">,
    disks: Memory["disks"],
  ): Promise<Result>;
}

/** Runs the parts in order, and persists the progress after each part, so that the job resumes after a crash. */
export async function replaceInTurn<Result>(
  parts: ReplacementParts<Result>,
  tools: Pick<JobTools, "signal" | "report"> & Remembers<Memory>,
): Promise<Result> {
  let memory: Memory = tools.memory ?? (await parts.check());
  const remember = (change: Partial<Memory>): void => {
    memory = { ...memory, ...change };
    tools.remember(memory);
  };
  const { uuid, mode } = memory;
  // Without its new disks the job cannot finish, so the old OSD must be kept.
  const withdraw = async (error: unknown): Promise<never> => {
    if (uuid !== null && !tools.signal.aborted) await parts.withdraw(uuid);
    throw error;
  };
  if (memory.add === null) {
    const disks = memory.disks ?? (await parts.bind(uuid).catch(withdraw));
    if (memory.disks === undefined) remember({ disks });
    const confirm = (): Promise<void> => parts.confirm(disks);
    if (uuid !== null && !memory.wished) {
      await confirm().catch(withdraw);
      parts.requestRemoval(uuid, mode);
      remember({ wished: true });
    }
    if (uuid !== null) await parts.gone(uuid, confirm);
    await confirm();
  }
  return parts.add(
    {
      signal: tools.signal,
      memory: memory.add,
      remember: (add) => remember({ add }),
      report: (progress, step) => tools.report(50 + Math.floor(progress / 2), step),
    },
    memory.disks,
  );
}

/**
 * The job of `disk replace --erase-first` on the node with the new disk: the OSD goes once all other copies of its data are
 * whole, and the new one takes its number and its weight, so the CRUSH map stays as it is and data is copied once.
 */
export const replaceDiskJob = defineJob({
  kind: replacementKind,
  request: replacementRequest,
  result: diskEndpoints.replaceDisk.result,
  memory: memorySchema,
  needs: "member",
  run: async (asked, tools): Promise<ResultOf<typeof diskEndpoints.replaceDisk>> => {
    const { daemon } = tools;
    const call = { deadlineMs: callMs, signal: tools.signal };
    const replaced = { osd: asked.osd, path: asked.disk };
    if (!tools.isResumed && (await isAlreadyReplaced(daemon, asked, call)))
      return { ...replaced, unchanged: true };
    const inherited = async (): ReturnType<typeof inheritedFields> => {
      const cluster = runtimeOf(daemon);
      await untilCephAnswers(cluster, tools);
      return inheritedFields(await storedTraits(commandsOf(cluster), asked.osd, call), cluster.handle, asked);
    };
    const parts: ReplacementParts<DiskReport> = {
      check: () => check(runtimeOf(daemon), asked, tools.signal),
      bind: async (uuid) => {
        const disks = await bindReplacement(asked, uuid, await inherited());
        await proveNewDisk(tools, disks, asked);
        return disks;
      },
      ...leavingParts(asked.osd, tools, () => confirmStillFailed(runtimeOf(daemon), asked)),
      add: async (addTools, disks) => {
        const add: AddRequestDraft = {
          specs: [{ kind: "device", spec: asked.disk, path: disks?.[0]?.path ?? asked.disk }],
          disks,
          wipe: asked.wipe,
          replaces: asked.osd,
          ...(await inherited()),
        };
        return addDisksJob.run(daemon, add as unknown as Json, { ...addTools, id: tools.id });
      },
    };
    const { report, warnings } = await replaceInTurn(parts, tools);
    const [line] = report;
    if (line === undefined || line.report === "Failure") {
      const why = line?.error ?? "the disk was not found";
      throw new MicrocephError(
        "PROGRAM_FAILED",
        `osd.${asked.osd} keeps its ID and is waiting for a replacement disk: ${why}`,
        { data: replaced },
      );
    }
    await forgetTraits(commandsOf(runtimeOf(daemon)), asked.osd, call);
    const osds = await listLocalOsds(daemonDepsOf(runtimeOf(daemon)));
    const local = osds.find(({ osd }) => osd === asked.osd);
    // `status` makes the same offer, so a failure to compute it must not fail the finished replacement.
    const offer = await growthOffer(
      commandsOf(runtimeOf(daemon)),
      { ...asked, disk: local?.path ?? asked.disk },
      call,
    ).catch(() => []);
    const readable = replacedWarnings(runtimeOf(daemon), asked.osd);
    const notes = [...(warnings ?? []), ...readable, ...offer];
    return { ...replaced, uuid: local?.uuid ?? null, ...(notes.length > 0 && { warnings: notes }) };
  },
});

/** Empty unless the new disk is larger than the weight that the OSD has kept. */
async function growthOffer(
  ceph: CephCommands,
  { osd, disk }: DiskReplacementRequest,
  call: CallOptions,
): Promise<string[]> {
  const weight = (await ceph.osdTree(call)).osds.find(({ id }) => id === osd)?.crushWeight ?? 0;
  const unused = bytesAboveWeight((await statDisk(disk)).bytes, weight);
  if (unused === 0) return [];
  return [
    `osd.${osd} keeps its weight, although the new disk is ${formatBytes(unused)} larger. To use the additional space, run \`microceph disk grow ${osd}\``,
  ];
}

/** Starts a replacement in the order that `addFirst` names, or else in the order that the old disk's state requires. */
export async function startReplacement(
  call: Call,
  asked: DiskReplacementRequest,
  addFirst: boolean | undefined,
): Promise<ReplyOf<typeof diskEndpoints.replaceDisk>> {
  const { daemon, start, signal } = call;
  const running = runningReplacement(daemon, asked, addFirst);
  if (running !== undefined) return running;
  const bound = await bindDisks([asked.disk]);
  const disks = asked.wipe && needsPins(call) ? await pinContents(bound) : bound;
  const isKept = addFirst ?? (await keepsOldDisk(daemon, asked, { deadlineMs: callMs, signal }));
  return (
    runningReplacement(daemon, asked, addFirst) ??
    start(isKept ? addFirstJob : replaceDiskJob, { ...asked, disks })
  );
}

/** A second replacement would erase the OSD that the first is making. Throws DISK_IN_USE. */
function runningReplacement(
  { jobs }: Call["daemon"],
  asked: DiskReplacementRequest,
  addFirst: boolean | undefined,
): ReplyOf<typeof diskEndpoints.replaceDisk> | undefined {
  for (const job of jobs.list()) {
    if (![replacementKind, addFirstJob.kind].includes(job.kind) || job.state !== "running") continue;
    const { osd, disk } = replacementRequest.parse(job.request);
    if (osd !== asked.osd) continue;
    const hasOrder = addFirst === undefined || addFirst === (job.kind === addFirstJob.kind);
    if (disk === asked.disk && hasOrder) return publicJobOf(replaceDiskJob, job);
    throw new MicrocephError("DISK_IN_USE", `osd.${osd} is already being replaced with the disk ${disk}`, {
      hint: toSee("the progress", "open", { words: ["jobs", "show", job.id] }),
    });
  }
  return undefined;
}

/** The first half of a replacement, for `ceph orch osd rm --replace`: the OSD's number and weight wait for a disk. */
export const vacateDiskJob = defineJob({
  kind: "disk.vacate",
  request: replacementRequest.pick({ osd: true, uuids: true, bypass: true }),
  result: diskEndpoints.vacateDisk.result,
  memory: memorySchema,
  needs: "ceph",
  cancellable: true,
  run: ({ osd, uuids, bypass }, tools) => {
    const check = async (): Promise<Memory> => {
      const call = { deadlineMs: callMs, signal: tools.signal };
      // The forced removal of a stopped OSD must work without a manager.
      if (!bypass || (await entryOf(tools.ceph, osd, call, uuids)).up) await tools.ceph.awaitReport(call);
      const entry = await entryOf(tools.ceph, osd, call, uuids);
      // With no new disk at hand its copies could be missing for long.
      const mayWork = entry.up || !(bypass || entry.destroyed || erasureFacts(tools.cluster, osd).hasFailed);
      if (mayWork && (await tools.ceph.safeToDestroy(entry.id, call)) !== true) {
        const override = entry.up ? "" : ". To erase its disk now, add --force --zap";
        throw new MicrocephError("OSD_NEEDED", `osd.${osd} still holds data`, {
          hint: worded(
            say`move the data first${withCommand("ceph", { calls: [`osd out ${osd}`] })}, or install the new disk and ${mayRun("open", { words: ["disk", "replace"] })}${override}`,
            say`install the new disk beside the old one, and then replace the old disk`,
          ),
        });
      }
      const memory = await checkLeaving(tools.cluster, entry, bypass, call);
      const traits = await traitsOf(tools.cluster, entry, call);
      await storeTraits(tools.ceph, osd, traits, call);
      return memory;
    };
    return replaceInTurn(
      { check, bind: async () => [], ...leavingParts(osd, tools), add: async () => ({ osd }) },
      tools,
    );
  },
});

/** `confirmReason` throws if the OSD must no longer be erased. */
function leavingParts(
  osd: number,
  tools: MemberWork,
  confirmReason?: () => void,
): Omit<ReplacementParts, "check" | "bind" | "add"> {
  return {
    confirm: confirmReplacement,
    withdraw: async (uuid) => {
      const { removals } = runtimeOf(tools.daemon).document.view();
      if (removals[uuid]?.mode.startsWith("replace")) await withdrawRemoval(tools, { osd, uuid });
    },
    requestRemoval: (uuid, mode) => {
      const cluster = runtimeOf(tools.daemon);
      cluster.document.setRemoval(uuid, { osd, mode });
      cluster.wake("disk replacement");
    },
    gone: (uuid, confirm) => gone({ osd, uuid, confirm: () => confirm().then(confirmReason) }, tools),
  };
}

/** Refuse what cannot be while the old OSD still serves. */
async function check(
  cluster: MemberContext,
  request: DiskReplacementRequest,
  signal: AbortSignal,
): Promise<Memory> {
  const call: CallOptions = { deadlineMs: callMs, signal };
  const entry = await entryOf(commandsOf(cluster), request.osd, call, request.uuids);
  const traits = await traitsOf(cluster, entry, call);
  const disk = await checkNewDisk(cluster, request, traits);
  try {
    const { verdict } = await predictReplacement(cluster, request, disk, call);
    if (verdict.refusal !== null) throw verdict.refusal;
  } catch (error) {
    // The bypass is the last resort, so it must also work when no prediction is possible.
    const isBypassed =
      request.bypass && isMicrocephError(error) && !["DISK_TOO_SMALL", "ZONE_NEEDED"].includes(error.code);
    if (!isBypassed || signal.aborted) throw error;
  }
  const memory = await checkLeaving(cluster, entry, request.bypass, call);
  await storeTraits(commandsOf(cluster), request.osd, traits, call);
  return memory;
}

/** Throws OSD_NEEDED if a repair needs the OSD, or if the OSD is down and some data is unavailable without it. */
export async function checkLeaving(
  cluster: KnowsMembers & PredictsPlacement,
  entry: OsdDumpEntry,
  bypass: boolean,
  call: CallOptions,
): Promise<Memory> {
  if (entry.destroyed) return { uuid: null, wished: true, mode: "replace", add: null };
  const osd = entry.id;
  const mode: OsdRemoval["mode"] = bypass ? "replace-now" : "replace";
  const snapshot = bypass ? null : await readReported(cluster.deps.cephNode.placement, call, [osd]);
  const obstacle =
    snapshot && erasureObstacle(snapshot, { osd, mode: "replace", ...erasureFacts(cluster, osd) });
  if (obstacle?.kind === "damaged")
    throw new MicrocephError("OSD_NEEDED", `osd.${osd} is needed: ${obstacle.reason}`, { data: { osd } });
  if (!entry.up && obstacle?.kind === "needed") {
    throw new MicrocephError(
      "OSD_NEEDED",
      `osd.${osd} is needed: some data would be unavailable without it. Try to start every OSD that is down first, or use --force --yes-i-really-mean-it to accept the loss of data that has no other replica`,
      { data: { osd } },
    );
  }
  return { uuid: entry.uuid, wished: false, mode, add: null };
}

/** Waits until the old OSD is out of Ceph, and its disk is erased if that is in this node. */
async function gone(
  { osd, uuid, confirm }: { osd: number; uuid: string; confirm: () => Promise<void> },
  tools: MemberWork,
): Promise<void> {
  let confirmedAt = Number.NEGATIVE_INFINITY;
  await untilPurged(tools, { osd, uuid, purpose: "replacement" }, async (readDrain) => {
    if (tools.daemon.steadyNow() - confirmedAt >= confirmIntervalMs) {
      await confirm();
      confirmedAt = tools.daemon.steadyNow();
    }
    const { text, isStalled } = await readDrain();
    return [10, isStalled ? text : `waiting until all other replicas of the data on osd.${osd} are complete`];
  });
  while (osdWithUuid(await listLocalOsds(daemonDepsOf(runtimeOf(tools.daemon))), uuid) !== undefined) {
    tools.report(40, `releasing the old disk of osd.${osd}`);
    await tools.daemon.events.next(tools.signal, 1_000);
  }
}

/**
 * Answers the leader, right before it destroys an OSD for a replacement that this node has requested. Throws CANCELLED
 * if no job would create the new OSD, and DISK_CHANGED.
 */
export async function vouchForReplacement({ daemon, cluster }: Call, uuid: string): Promise<void> {
  const job = daemon.jobs
    .list()
    .filter(({ kind, state }) => state === "running" && [replacementKind, vacateDiskJob.kind].includes(kind))
    .find(({ memory }) => memorySchema.safeParse(memory).data?.uuid === uuid);
  if (job === undefined || cluster.document.view().removals[uuid] === undefined)
    throw new MicrocephError("CANCELLED", "the job that has requested the replacement has ended");
  if (job.kind === replacementKind) confirmStillFailed(cluster, replacementRequest.parse(job.request));
  await confirmReplacement(memorySchema.parse(job.memory).disks ?? []);
}
