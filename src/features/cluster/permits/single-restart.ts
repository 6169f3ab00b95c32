import { z } from "zod";
import { unitName } from "#ceph/daemons/deps.ts";
import { monState } from "#ceph/daemons/mon/mon.ts";
import { osdState } from "#ceph/daemons/osd/osd.ts";
import { renewKey } from "#control/renew-key.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type OsdId, osdId } from "#ids/ids.ts";
import type { MemberWork, Remembers } from "#node/define-job.ts";
import { catchUpWithLeader, electionWaitMs } from "#node/member/ask-leader.ts";
import { hungOsds } from "#node/member/facts/hung-osds.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { runnerOf } from "#node/runtime-of.ts";
import { waitAtMost } from "#node/wait-at-most.ts";
import type { Scope, SingleRestartRequest } from "./contract.ts";
import type { BoundedCall } from "./facts.ts";
import { adviceOf, type Obstacle, type StopRequest, textOf } from "./judge.ts";
import { canRecord, jobPermit, Permit } from "./permit.ts";

type Daemon = Extract<Scope, { kind: "mon" | "osd" }>;

/** Long enough for a daemon that was restarted just before to catch up. */
const patienceMs = 60_000;
const callTimeoutMs = 15_000;
/** A daemon on a busy host answers late. This is longer than Ceph waits for the heartbeat of an OSD. */
const hungAfterMs = 30_000;
/** An OSD counts as stuck only after this many checks, even if Ceph answers slowly. */
const stuckSamples = 10;

export const restartMemory = z.object({
  /** The daemon's process when the job began, or when the job had stored the daemon's new key. */
  pid: z.number().nullable(),
  /** The digests of `FormerKeys`. */
  formerKeys: z.record(z.string(), z.string()).optional(),
  /** Once this is true, every process except `pid` has read the new key. */
  isKeyStored: z.boolean().optional(),
});
export type RestartWork = MemberWork & Remembers<z.infer<typeof restartMemory>, unknown>;

const unitOf = (scope: Daemon): string => unitName(scope.kind, scope.kind === "osd" ? scope.osd : scope.name);

async function pidOf(cluster: MemberContext, unit: string): Promise<number | null> {
  return (await runnerOf(cluster).status(unit))?.pid ?? null;
}

/** Whether a resumed job finds a new process. That process may still be starting, and must not be stopped again. */
export function wasRestarted(work: RestartWork, scope: Daemon): Promise<boolean> {
  return hasNewProcess(work, unitOf(scope));
}

/** Whether a resumed job finds a process that has read the key which `replaceKeyOnce` has stored. */
export async function runsWithNewKey(work: RestartWork, unit: string): Promise<boolean> {
  return restartMemory.safeParse(work.memory).data?.isKeyStored === true && hasNewProcess(work, unit);
}

async function hasNewProcess({ cluster, memory }: RestartWork, unit: string): Promise<boolean> {
  const before = restartMemory.safeParse(memory).data;
  return before !== undefined && ![before.pid, null].includes(await pidOf(cluster, unit));
}

/** Replaces the key of one of this node's daemons, unless an earlier run of the job has. The caller restarts `unit`. */
export async function replaceKeyOnce(work: RestartWork, daemon: string | OsdId, unit: string): Promise<void> {
  const { cluster, signal } = work;
  const before = restartMemory.safeParse(work.memory).data;
  if (before?.isKeyStored) return;
  await renewKey(cluster.deps.cephNode, daemon, signal, {
    digests: before?.formerKeys ?? {},
    remember: (formerKeys) => work.remember({ pid: null, formerKeys }),
  });
  work.remember({ pid: await pidOf(cluster, unit), isKeyStored: true });
}

/**
 * Gets the permit for a job that restarts one monitor or OSD of this node. A daemon that is down, hung or stuck needs
 * none. Returns the permit, which the job confirms right before the stop. Throws STOP_REFUSED, CANCELLED.
 */
export async function permitRestart(
  work: RestartWork,
  scope: Daemon,
  { holder, force }: SingleRestartRequest,
): Promise<Permit | undefined> {
  const { cluster, signal } = work;
  work.remember({ ...restartMemory.safeParse(work.memory).data, pid: await pidOf(cluster, unitOf(scope)) });
  if (force) return undefined;
  const purpose = `the restart of ${unitOf(scope)}`;
  // The caller's check says nothing once this job has been interrupted.
  const wasInterrupted = holder !== undefined && work.isResumed;
  if (holder !== undefined && !wasInterrupted) {
    await catchUpWithLeader(cluster, signal);
    const callers = (): Permit => new Permit(cluster, { holder, member: null, purpose, scope });
    // A repeated request can arrive just after this daemon's start, before it knows the leader and the caller's permit.
    if (canRecord(cluster)) await waitAtMost(electionWaitMs, () => callers().isHeld, work);
    if (callers().isHeld) return callers();
  }
  const permit = jobPermit(work, purpose, scope);
  // The owner of a small cluster accepts the interruption, but a rolling restart must not add to a new fault.
  const accepts = cluster.journal.members().size < 3 && !wasInterrupted ? "any" : "unavoidable";
  const obstacles = await waitFor(permit, { scope, accepts }, work);
  if (obstacles.length === 0) return permit;
  throw new MicrocephError("STOP_REFUSED", `${purpose} was refused, because ${textOf(obstacles)}`, {
    hint: adviceOf(obstacles),
  });
}

/** Returns the obstacles that remain. */
async function waitFor(
  permit: Permit,
  { scope, accepts }: StopRequest & { readonly scope: Daemon },
  { cluster, signal, report }: MemberWork,
): Promise<readonly Obstacle[]> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const end = cluster.deps.steadyNow() + patienceMs;
  const backlog = backlogOf(cluster);
  let stall: Stall = { blocksClients: true, blocksRecovery: backlog > 0 };
  for (let samples = 1; await isServing(cluster, scope, signal); samples += 1) {
    const obstacles = await permit.attempt({ accepts }, call);
    if (obstacles.length === 0) break;
    const isKnown = scope.kind === "osd" && obstacles.every(({ about }) => about === "data");
    const now = isKnown ? await stallOf(cluster, scope.osd, call) : null;
    stall = {
      blocksClients: stall.blocksClients && now?.blocksClients === true,
      blocksRecovery: stall.blocksRecovery && now?.blocksRecovery === true && backlogOf(cluster) === backlog,
    };
    const isUndecided = samples < stuckSamples && (stall.blocksClients || stall.blocksRecovery);
    if (cluster.deps.steadyNow() > end && !isUndecided) {
      if (stall.blocksClients) break;
      // A stalled recovery is less urgent, and still gives way to other operations.
      return stall.blocksRecovery ? permit.attempt({ accepts: "any" }, call) : obstacles;
    }
    if (!stall.blocksClients && obstacles.some(({ isLasting }) => isLasting)) return obstacles;
    await permit.queue(signal);
    report(10, `waiting, because ${textOf(obstacles)}`);
    await cluster.deps.events.next(signal, 1_000);
  }
  return [];
}

/** Asks only this node, because the restart may be what brings Ceph or the quorum back. */
async function isServing(cluster: MemberContext, scope: Daemon, signal: AbortSignal): Promise<boolean> {
  const call = { deadlineMs: hungAfterMs, signal };
  const { deps, handle } = cluster.deps.cephNode;
  if (scope.kind === "mon") return (await monState(deps, handle, call))?.quorum.includes(handle) ?? false;
  if (hungOsds(cluster).includes(scope.osd)) return false;
  const state = await osdState(deps, osdId(scope.osd), call);
  signal.throwIfAborted();
  return state === "active";
}

/** The number of replicas that Ceph still has to copy. */
export function backlogOf({ cephView }: MemberContext): number {
  const { degraded = 0, misplaced = 0 } = cephView.health?.recovery ?? {};
  return degraded + misplaced;
}

/** The state of the placement groups whose primary is one OSD. The OSD is stuck if a state lasts for the whole wait. */
interface Stall {
  readonly blocksClients: boolean;
  readonly blocksRecovery: boolean;
}

async function stallOf(cluster: MemberContext, osd: number, call: BoundedCall): Promise<Stall> {
  const { flags, pools } = await cluster.deps.cephNode.placement.read({ ...call, brief: true });
  const led = pools.flatMap(({ groups }) =>
    groups.filter(({ acting }) => acting.find((id) => id !== null) === osd),
  );
  const isPaused = flags.includes("norecover") || flags.includes("nobackfill");
  return {
    blocksClients: led.some(({ state }) => /\b(peering|activating|laggy)\b/.test(state)),
    blocksRecovery: !isPaused && led.some(({ state }) => /\b(recover|backfill)/.test(state)),
  };
}
