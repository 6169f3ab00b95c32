// A permit never expires. It ends only when its holder is known to have finished, or when the owner revokes it.

import { z } from "zod";
import { type Job, job } from "#api/contract/jobs.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { say, withCommand } from "#health/text.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { Decisions, MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { readFrom } from "#node/member-job.ts";
import { isCoveredByMaintenance } from "./absences.ts";
import { isOrphan, openPermits, recordedPermits } from "./entries.ts";
import { hostFacts } from "./facts.ts";
import { Permit } from "./permit.ts";
import { endedError, recordOnLeader } from "./record.ts";

const jobStates = z.array(job.pick({ id: true, state: true }));

/** The IDs of this member's running jobs. */
export async function runningJobs(cluster: MemberContext, signal: AbortSignal): Promise<string[]> {
  const jobs = await readFrom(cluster, cluster.self, "jobs", { deadlineMs: 10_000, signal });
  return jobStates.parse(jobs).flatMap(({ id, state }) => (state === "running" ? id : []));
}

/** Releases the permits that this member's jobs have left behind. The permit for a maintenance outlasts its job. */
export function releaseAfterJobs(cluster: MemberContext): Reconciler {
  return {
    triggers: [],
    failureMessage: "could not release the permits of finished jobs",
    run: async (signal) => {
      const own = openPermits(cluster).filter(
        ({ member, scope }) => member === cluster.self && scope.kind !== "voter",
      );
      if (own.length === 0) return;
      const running = await runningJobs(cluster, signal);
      for (const permit of own) {
        if (running.includes(permit.holder) || isCoveredByMaintenance(permit, hostFacts(cluster))) continue;
        await new Permit(cluster, permit).release(signal);
      }
    },
  };
}

/** The leader closes the entries of the permits that no longer count. */
export const closeOrphans: Decisions = (cluster) => ({
  planners: {
    permits: async () => {
      for (const permit of recordedPermits(cluster, ({ state }) => state === "open")) {
        if (isOrphan(cluster, permit))
          await cluster.voter.close(permit.entry.id, "done", `${permit.purpose} has ended`);
      }
      return [];
    },
  },
});

/**
 * Ends the permits of a job whose member does not answer. If that member returns, the job fails before its next step.
 * Returns the job as it will end, or undefined if it has no permit. Throws NOT_FOUND if its member is online.
 */
export async function revokePermits(
  cluster: MemberContext,
  id: string,
  signal: AbortSignal,
): Promise<Job | undefined> {
  const permits = recordedPermits(cluster, ({ state }) => state !== "done").filter(
    ({ holder }) => holder === id,
  );
  const [first] = permits;
  const host = namedMembers(cluster).find((member) => member.id === first?.member);
  if (first === undefined || host === undefined) return undefined;
  if (host.alive) {
    throw new MicrocephError("NOT_FOUND", `the job ${id} belongs to ${host.name}, which is online`, {
      hint: say`cancel the job on ${host.name}${withCommand("open", { words: ["jobs", "cancel", id, "--target", host.name] })}`,
    });
  }
  for (const permit of permits) await recordOnLeader(cluster, { event: "revoke", permit }, signal);
  const { code, message } = endedError(first);
  return {
    id,
    kind: first.entry.kind,
    state: "failure",
    progress: 0,
    step: "failed",
    result: null,
    error: { code, message },
    createdAt: first.entry.openedAt,
    updatedAt: new Date(cluster.deps.now()).toISOString(),
  };
}
