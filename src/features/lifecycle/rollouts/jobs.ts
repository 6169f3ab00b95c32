import { z } from "zod";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { jobsOfMembers, type MemberJob } from "#features/cluster/jobs/member-jobs.ts";
import { programsOfMembers } from "#features/cluster/restarts/member-programs.ts";
import { distribute, importPackage, obtainRelease } from "#features/lifecycle/releases/distribution.ts";
import { updateSettings } from "#features/lifecycle/releases/settings.ts";
import { withdrawApproval } from "#features/lifecycle/upgrade/runtime-approval.ts";
import { defineJob, type MemberWork, type Remembers } from "#node/define-job.ts";
import { memberById, namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { pollUntil } from "#process/wait-until.ts";
import { isInWindow, isRejected, mayUpdateSystems, missedBuild, onlineBuilds } from "./automatic.ts";
import {
  automaticRequest,
  packageRequest,
  type RolloutStart,
  rebootRequest,
  rolloutEndpoints,
  type UpdateRequest,
  updateRequest,
} from "./contract.ts";
import type { RolloutBody } from "./decisions.ts";
import { needsAttention, type Rollout, rolloutsOf, stateOf } from "./progress.ts";
import { recordOnLeader } from "./record.ts";
import { type Intent, type Survey, survey } from "./survey.ts";
import { onlineInstallations, undoTarget } from "./undo.ts";

/** A job is resumed when its host starts again. After this long, the owner no longer expects the rollout. */
const requestLifetimeMs = 6 * 3_600_000;
const memorySchema = z.object({ requestedAt: z.number() });

interface Request extends UpdateRequest {
  readonly cause: RolloutBody["cause"];
  readonly isOwnPackage?: boolean;
  readonly isUndo?: boolean;
  readonly node?: Intent["node"];
  /** Gets the package, and returns its build. Absent if nothing is installed; returns null if nothing is to be. */
  readonly obtain?: () => Promise<string | null>;
}

function recorded({ cluster, id }: MemberWork): Rollout | undefined {
  return rolloutsOf(cluster.journal.entries()).find(({ body }) => body.id === id);
}

/** Throws ROLLOUT_REFUSED or CONSENT_NEEDED. An automatic rollout omits the steps that would need consent. */
async function acceptedSurvey(work: MemberWork, request: Request, build: Intent["build"]): Promise<Survey> {
  const found = await survey(work.cluster, { ...request, build }, work.signal);
  if (found.refusal !== null) throw found.refusal;
  if (request.accept_downtime || found.downtime.length === 0) return found;
  if (request.cause === "owner") {
    throw new MicrocephError(
      "CONSENT_NEEDED",
      `The storage would be unavailable. ${found.downtime.join(" ")}`,
      {
        hint: "To accept that, run the command again with --yes. Nothing was changed.",
      },
    );
  }
  return { ...found, steps: found.steps.filter(({ interrupts }) => !interrupts) };
}

/** Prepares a rollout and records it. The job's ID is the rollout's ID, so a resumed job records no second rollout. */
async function start(
  work: MemberWork & Remembers<z.infer<typeof memorySchema>>,
  request: Request,
): Promise<RolloutStart> {
  const { cluster, daemon, signal, id } = work;
  const earlier = recorded(work);
  if (earlier !== undefined) return { rollout: id, build: earlier.body.build };
  const requestedAt = work.memory?.requestedAt ?? daemon.now();
  work.remember({ requestedAt });

  work.report(0, "checking the members");
  let build: string | null = null;
  if (request.obtain !== undefined) {
    // This check precedes the download, which can take long.
    await acceptedSurvey(work, request, { unknown: true });
    build = await request.obtain();
  }
  let found = await acceptedSurvey(work, request, build);
  const receivers = namedMembers(cluster).filter(({ id }) =>
    found.steps.some(({ action, peer }) => action === "install" && peer === id),
  );
  if (build !== null && receivers.length > 0 && !request.isUndo) {
    await distribute(work, build, receivers);
    found = await acceptedSurvey(work, request, build);
  }
  const steps = (await hasWork(work, found)) ? found.steps : [];
  if (steps.length === 0) return { rollout: null, build };
  const { window, isHeld } = updateSettings(cluster);
  // A slow download may outlast the window. The members keep the package for the next week.
  const isOutside =
    request.cause === "window" && (isHeld || window === null || !isInWindow(window, daemon.now()));
  if (isOutside || work.isCancelled?.() || daemon.now() - requestedAt > requestLifetimeMs)
    throw new MicrocephError("CANCELLED", "the rollout was not started, and no host was changed");

  const absent = found.absent.map(({ id: peer, name }) => ({ peer, name }));
  const body = {
    id,
    cause: request.cause,
    build,
    steps,
    absent,
    wasWhole: found.isWhole,
    isOwnPackage: request.isOwnPackage ?? false,
    ...(request.isUndo && { isUndo: true }),
    ...(request.node !== undefined && { node: memberById(cluster, request.node)?.name ?? request.node }),
  };
  await recordOnLeader(cluster, { start: body }, signal);
  // The caller asks this member for the progress next, so this member's journal should contain the rollout by then.
  await pollUntil(async () => recorded(work), { deadlineMs: 5_000, signal });
  return { rollout: id, build };
}

/** False if every member has the package, its update has finished, and no daemon is outdated. */
async function hasWork({ cluster, signal }: MemberWork, { steps }: Survey): Promise<boolean> {
  if (steps.some(({ action }) => action !== "restart-daemons")) return true;
  const members = await programsOfMembers(cluster, signal);
  return members.some(
    ({ programs }) => programs?.pending_ceph || programs?.previous_build || programs?.outdated_units.length,
  );
}

export const updateJob = defineJob({
  kind: "update.run",
  request: updateRequest,
  result: rolloutEndpoints.runUpdate.result,
  memory: memorySchema,
  needs: "member",
  cancellable: true,
  run: (request, work) => start(work, { ...request, cause: "owner", obtain: () => obtainRelease(work) }),
});

export const packageJob = defineJob({
  kind: "update.run-package",
  request: packageRequest,
  result: rolloutEndpoints.rollOutPackage.result,
  memory: memorySchema,
  needs: "member",
  cancellable: true,
  run: ({ path, ...request }, work) =>
    start(work, { ...request, cause: "owner", isOwnPackage: true, obtain: () => importPackage(work, path) }),
});

export const undoJob = defineJob({
  kind: "update.undo",
  request: z.object({}),
  result: rolloutEndpoints.undoUpdate.result,
  memory: memorySchema,
  needs: "member",
  run: (_, work) => {
    const { cluster, signal } = work;
    const obtain = async (): Promise<string> => {
      const members = await onlineInstallations(cluster, signal);
      const target = undoTarget(members);
      if ("build" in target) {
        withdrawApproval(members, cluster);
        return target.build;
      }
      // The packages of an undo that has stopped may be back, while daemons still have to restart.
      const newest = rolloutsOf(cluster.journal.entries()).at(-1);
      const build = newest?.body.isUndo && stateOf(newest) !== "succeeded" ? newest.body.build : null;
      if (
        build !== null &&
        onlineBuilds(cluster)
          .values()
          .every((one) => one === build)
      )
        return build;
      throw new MicrocephError("ROLLOUT_REFUSED", target.refusal, { hint: target.hint });
    };
    // Only those daemons restart whose interruption the owner has accepted for the update.
    const scope = { reboot: "never", system_updates: false, accept_downtime: true } as const;
    return start(work, { ...scope, cause: "owner", isUndo: true, obtain });
  },
});

export const rebootJob = defineJob({
  kind: "cluster.reboot",
  request: rebootRequest,
  result: rolloutEndpoints.rebootCluster.result,
  memory: memorySchema,
  needs: "member",
  run: ({ if_needed, ...request }, work) =>
    start(work, { ...request, cause: "owner", reboot: if_needed ? "if-needed" : "always" }),
});

export const automaticJob = defineJob({
  kind: "update.automatic",
  topic: null,
  request: automaticRequest,
  result: rolloutEndpoints.runAutomaticUpdate.result,
  memory: memorySchema,
  needs: "member",
  cancellable: true,
  run: async ({ cause }, work): Promise<RolloutStart> => {
    const { cluster } = work;
    const rollouts = rolloutsOf(cluster.journal.entries());
    const quiet = { cause, reboot: "never", system_updates: false, accept_downtime: false } as const;
    if (cause === "catch-up") {
      const isUndo = rollouts.findLast(({ body }) => body.build !== null)?.body.isUndo === true;
      const target = isUndo ? undoTarget(await onlineInstallations(cluster, work.signal)) : null;
      if (target !== null && "refusal" in target)
        throw new MicrocephError("ROLLOUT_REFUSED", target.refusal, { hint: target.hint });
      return start(work, {
        ...quiet,
        isUndo,
        obtain: async () => missedBuild(rollouts, onlineBuilds(cluster)),
      });
    }
    const obtain = async (): Promise<string | null> => {
      const build = await obtainRelease(work, "approved").catch((error: unknown) => {
        work.signal.throwIfAborted();
        // The operating system's updates do not depend on our repository, whose failures have their own condition.
        work.daemon.log.info({ error: messageOf(error) }, "the weekly window has no release to install");
        return null;
      });
      return isRejected(rollouts, build) ? null : build;
    };
    const hosts = { reboot: "if-needed", system_updates: true } as const;
    // A fault that forbids reboots must not keep the release away, which may contain the repair.
    const reboots =
      mayUpdateSystems(rollouts) &&
      updateSettings(cluster).window?.reboots === true &&
      (await survey(cluster, { ...hosts, build: null }, work.signal)).refusal === null;
    return start(work, { ...quiet, ...(reboots && hosts), obtain });
  },
});

export const cancelJob = defineJob({
  kind: "update.cancel",
  request: z.object({ rollout: z.string().nullable() }),
  result: rolloutEndpoints.cancelRollout.result,
  needs: "member",
  run: async ({ rollout }, { cluster, signal }) => {
    if (rollout !== null) await recordOnLeader(cluster, { stop: { rollout, fault: null } }, signal);
    const [preparing = null] = await cancelPreparations(cluster, signal);
    return { rollout: rollout ?? preparing };
  },
});

/** The jobs that are still fetching a package for a rollout. */
export async function preparations(
  cluster: MemberContext,
  signal: AbortSignal,
  deadlineMs?: number,
): Promise<MemberJob[]> {
  const kinds = [updateJob, packageJob, automaticJob].map(({ kind }) => kind);
  const { jobs } = await jobsOfMembers(cluster, signal, deadlineMs);
  return jobs.filter(({ kind, state }) => state === "running" && kinds.includes(kind));
}

/** Returns the IDs of the cancelled jobs. */
async function cancelPreparations(cluster: MemberContext, signal: AbortSignal): Promise<string[]> {
  const preparing = await preparations(cluster, signal);
  for (const { id, peer } of preparing) {
    await askMember(cluster, peer, requestFor("cancelJob", { id }), { deadlineMs: 10_000, signal });
  }
  return preparing.map(({ id }) => id);
}

/** The rollout that `cancelRollout` acts on: one that is in progress, or whose failure is still reported. */
export function cancellable(rollouts: readonly Rollout[]): string | null {
  const newest = rollouts.at(-1);
  return newest !== undefined && (stateOf(newest) === "running" || needsAttention(newest))
    ? newest.body.id
    : null;
}
