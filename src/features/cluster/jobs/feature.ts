import { jobEndpoints } from "../../../api/contract/jobs.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { shown } from "../../../node/call.ts";
import type { Feature } from "../../../node/feature.ts";
import type { JobRecord } from "../../../node/jobs.ts";

/** What takes long, and how far it is. */
export const feature: Feature<typeof jobEndpoints> = {
  endpoints: jobEndpoints,
  handlers: {
    jobs: (_, { daemon }) => daemon.jobs.list().map(shown),
    job: ({ id }, { daemon }) => shown(found(daemon.jobs.get(id), id)),
    cancelJob: ({ id }, { daemon }) => {
      const job = found(daemon.jobs.get(id), id);
      daemon.jobs.cancel(job);
      return shown(job);
    },
    waitForJob: async ({ id, timeout }, { daemon }) =>
      shown(found(await daemon.jobs.wait(id, timeout * 1000), id)),
  },
};

function found(job: JobRecord | undefined, id: string): JobRecord {
  if (job === undefined)
    throw new MicrocephError("NOT_FOUND", `there is no job ${id}`, {
      hint: "Run `microceph jobs list` to see the jobs. Add --target NODE for the jobs of another member.",
    });
  return job;
}
