import { isGuest } from "#control/monitors/origin.ts";
import { checkFresh } from "#features/lifecycle/members/bootstrap.ts";
import { defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import type { Feature } from "#node/feature.ts";
import { adminKeyIn, adoptJob } from "./adoption.ts";
import { adoptEndpoints } from "./contract.ts";
import { guestGuards } from "./guards.ts";
import { planTakeOver, takeOverJob } from "./take-over.ts";

const adopted = defineCondition({
  code: "CEPH_ADOPTED",
  severity: "info",
  problem: say`MicroCeph Mesh has adopted this Ceph cluster, but does not control it yet and so makes no automatic repairs`,
  advice: say`to see what taking control would change, ${run("previewTakeOver")}`,
});

/** A Ceph that somebody else made. The cluster is its guest, and does only what it is told, until the take-over. */
export const feature: Feature<typeof adoptEndpoints> = {
  endpoints: adoptEndpoints,
  jobs: [adoptJob, takeOverJob],
  guards: guestGuards,
  conditions: ({ cluster }) =>
    cluster !== null && isGuest(cluster.journal.entries()) ? [adopted.raise()] : [],
  handlers: {
    adoptCluster: (request, { daemon, start }) => {
      checkFresh(daemon);
      return start(adoptJob, {
        ...request,
        fsid: request.fsid.toLowerCase(),
        adminKey: adminKeyIn(request.adminKey),
      });
    },
    planTakeOver: (_, { cluster, signal }) => planTakeOver(cluster, signal),
    takeOver: (_, { start }) => start(takeOverJob, {}),
  },
};
