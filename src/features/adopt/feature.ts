import { isGuest } from "../../control/origin.ts";
import type { Feature } from "../../node/feature.ts";
import { checkFresh } from "../members/bootstrap.ts";
import { adminKeyIn, adoptJob } from "./adoption.ts";
import { adoptEndpoints } from "./contract.ts";
import { guestGuards } from "./guards.ts";

const guestText = "Ceph is adopted: the cluster repairs nothing by itself";

/** A Ceph that somebody else made. The cluster is its guest, and does only what it is told. */
export const adopt: Feature<typeof adoptEndpoints> = {
  endpoints: adoptEndpoints,
  jobs: [adoptJob],
  guards: guestGuards,
  conditions: ({ cluster }) =>
    isGuest(cluster?.journal.entries() ?? [])
      ? [{ code: "CEPH_ADOPTED", severity: "info", text: guestText }]
      : [],
  handlers: {
    adoptCluster: (request, { daemon, start }) => {
      checkFresh(daemon);
      return start(adoptJob, {
        ...request,
        fsid: request.fsid.toLowerCase(),
        adminKey: adminKeyIn(request.adminKey),
      });
    },
  },
};
