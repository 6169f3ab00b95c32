import { servicePlanner } from "../../control/services/planner.ts";
import type { Feature } from "../../node/feature.ts";
import { placedReport } from "../../node/services/placed-report.ts";
import { serviceJob } from "../../node/services/service-job.ts";
import { assertPackages } from "../../node/services/service-packages.ts";
import { nfsEndpoints } from "./contract.ts";
import { missingConditions } from "./missing-conditions.ts";
import {
  configureNfsGateways,
  createExport,
  disableNfsGateways,
  exportConditions,
  listExports,
  removeExport,
} from "./nfs.ts";
import { nfsUpkeep } from "./upkeep.ts";

/** NFS gateways, and what they show. */
export const feature: Feature<typeof nfsEndpoints> = {
  endpoints: nfsEndpoints,
  conditions: ({ cluster }, { members }) => {
    const { services = {}, nodes = {} } = cluster?.document.view() ?? {};
    return [...exportConditions(services), ...missingConditions(members, nodes)];
  },
  upkeep: nfsUpkeep,
  decisions: (_, holder) => ({ planners: { nfs: servicePlanner("nfs", holder) } }),
  handlers: {
    nfs: (_, { cluster }) => placedReport(cluster, "nfs"),
    enableNfs: async (request, { cluster, daemon, signal, start }) => {
      await assertPackages(cluster, "nfs", request, signal);
      return start(serviceJob, configureNfsGateways(daemon, request));
    },
    disableNfs: (request, { daemon, start }) => start(serviceJob, disableNfsGateways(daemon, request)),
    exports: (_, { cluster }) => listExports(cluster),
    createExport: (request, { cluster, signal }) => createExport(cluster, request, signal),
    removeExport: ({ pseudo_path }, { cluster }) => removeExport(cluster, pseudo_path),
  },
};
