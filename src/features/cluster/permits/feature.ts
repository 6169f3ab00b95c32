import type { Feature } from "#node/feature.ts";
import { permitConditions } from "./conditions.ts";
import { permitEndpoints } from "./contract.ts";
import { restartWhenDue } from "./own-restart.ts";
import { record } from "./record.ts";
import { closeOrphans, releaseAfterJobs } from "./release-unused.ts";

/** Decides what may be stopped or erased, and reserves it in the journal. */
export const feature: Feature<typeof permitEndpoints> = {
  endpoints: permitEndpoints,
  decisions: closeOrphans,
  reconcilers: (cluster) => [releaseAfterJobs(cluster), restartWhenDue(cluster)],
  conditions: ({ cluster }) => (cluster === null ? [] : permitConditions(cluster)),
  handlers: {
    recordPermit: async (request, { cluster }) => {
      await record(cluster, request);
      return {};
    },
  },
};
