import { jobEndpoints } from "#api/contract/jobs.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { revokePermits } from "#features/cluster/permits/release-unused.ts";
import { toSee } from "#health/text.ts";
import { publicJob } from "#node/call.ts";
import type { Feature } from "#node/feature.ts";
import type { JobRecord } from "#node/jobs.ts";
import { failedJobConditions, OutcomePublisher } from "./failed-jobs.ts";
import { jobLog } from "./job-log.ts";
import { jobOutcomes, outcomesFact } from "./outcomes.ts";

/** What takes long, and how far it is. */
export const feature: Feature<typeof jobEndpoints> = {
  endpoints: jobEndpoints,
  keptFacts: [outcomesFact],
  resident: OutcomePublisher,
  // A feature that names the topics of its jobs also raises their conditions.
  conditions: ({ cluster }) =>
    (cluster === null ? [] : jobOutcomes(cluster))
      .filter(({ topic }) => topic.key === undefined)
      .flatMap((one) => failedJobConditions(one)),
  dependents: (cluster, { id, name }) =>
    jobOutcomes(cluster).flatMap(({ member, state, topic: { title } }) =>
      member.id === id && state === "running" && title !== undefined
        ? `${title} is running on ${name}, and stops unless it finishes first.`
        : [],
    ),
  handlers: {
    jobs: (_, { daemon }) => daemon.jobs.list().map(publicJob),
    job: ({ id }, { daemon }) => publicJob(found(daemon.jobs.get(id), id)),
    jobLog: ({ id }, { daemon, signal }) => jobLog(daemon, found(daemon.jobs.get(id), id), signal),
    cancelJob: async ({ id }, { daemon, signal }) => {
      if (daemon.jobs.get(id) === undefined && daemon.cluster !== null) {
        const revoked = await revokePermits(daemon.cluster, id, signal);
        if (revoked !== undefined) return revoked;
      }
      const job = found(daemon.jobs.get(id), id);
      daemon.jobs.cancel(job);
      await daemon.resident(OutcomePublisher).follow();
      return publicJob(job);
    },
    waitForJob: async ({ id, timeout }, { daemon, signal }) => {
      const job = found(await daemon.jobs.wait(id, timeout * 1000), id);
      if (!signal.aborted) daemon.jobs.notice(job, "received");
      return publicJob(job);
    },
  },
};

function found(job: JobRecord | undefined, id: string): JobRecord {
  if (job === undefined)
    throw new MicrocephError("NOT_FOUND", `there is no job ${id}`, {
      hint: toSee("the jobs of all members", "open", { words: ["jobs", "list", "--target", "all"] }),
    });
  return job;
}
