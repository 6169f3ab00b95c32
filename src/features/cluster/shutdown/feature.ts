import type { Feature } from "../../../node/feature.ts";
import { placedKeys } from "../../../node/services/placed-keys.ts";
import { connectedClients } from "../config/connected-clients.ts";
import { shutdownConditions } from "./conditions.ts";
import { shutdownEndpoints } from "./contract.ts";
import { MemberShutdown, stageOf } from "./member-shutdown.ts";
import { nooutSetting, recordPrefix } from "./records.ts";
import {
  cancelShutdownJob,
  reachableMembers,
  shutdownJob,
  shutdownStepJob,
  unreachableNames,
} from "./shutdown-jobs.ts";

/** Shuts the whole cluster down in order, and ends the shutdown when the hosts have started again. */
export const feature: Feature<typeof shutdownEndpoints> = {
  endpoints: shutdownEndpoints,
  operationSettings: [recordPrefix, nooutSetting],
  jobs: [shutdownJob, shutdownStepJob, cancelShutdownJob],
  resident: MemberShutdown,
  conditions: shutdownConditions,
  handlers: {
    planShutdown: async (_, { cluster, signal }) => {
      const { users } = await connectedClients(cluster, signal);
      // The shutdown itself stops the cluster's gateways.
      const own = new Set(placedKeys(cluster).map(({ entity }) => entity));
      const clients = users.filter(({ entity }) => !own.has(entity));
      const reachable = reachableMembers(cluster);
      const answers = await Promise.allSettled(reachable.map(({ id }) => stageOf(cluster, id, signal)));
      const namesThat = (status: "fulfilled" | "rejected"): string[] =>
        reachable.flatMap(({ name }, index) => (answers[index]?.status === status ? [name] : []));
      return {
        members: namesThat("fulfilled").sort(),
        unreachable: [...unreachableNames(cluster), ...namesThat("rejected")].sort(),
        clients: [...new Set(clients.map(({ client, entity }) => `${client} (${entity})`))].sort(),
      };
    },
    shutDownCluster: (request, { join }) => join(shutdownJob, request),
    cancelShutdown: (_, { join }) => join(cancelShutdownJob, {}),
    shutdownStage: (_, { daemon }) => ({ stage: daemon.resident(MemberShutdown).stage }),
    shutdownStep: (request, { join }) => join(shutdownStepJob, request),
  },
};
