import type { Feature } from "../../../node/feature.ts";
import { clusterState, placedReport } from "../../../node/services/placed-report.ts";
import { serviceJob } from "../../../node/services/service-job.ts";
import { nfsEndpoints } from "./contract.ts";
import { assertNfsPackages } from "./following.ts";
import { nfsKind } from "./kind.ts";
import { missingConditions } from "./missing-conditions.ts";
import {
  configureNfsGateways,
  createExport,
  disableNfsGateways,
  exportConditions,
  listExports,
  refuseExported,
  removeExport,
} from "./nfs.ts";
import { nfsReconcilers } from "./reconcilers.ts";
import { exportEntry } from "./stored-exports.ts";

/** The NFS gateways and their exports. */
export const feature: Feature<typeof nfsEndpoints> = {
  endpoints: nfsEndpoints,
  entries: [exportEntry],
  services: [nfsKind],
  conditions: ({ cluster }, { members }) =>
    cluster === null
      ? []
      : [
          ...exportConditions(clusterState(cluster)),
          ...missingConditions(members, cluster.document.view().nodes),
        ],
  reconcilers: nfsReconcilers,
  guards: { removeFileSystem: ({ name }, { cluster }) => refuseExported(cluster, name) },
  handlers: {
    nfs: (_, { cluster }) => placedReport(cluster, nfsKind),
    enableNfs: async (request, { cluster, daemon, signal, start }) => {
      await assertNfsPackages(cluster, request, signal);
      return start(serviceJob, configureNfsGateways(daemon, request));
    },
    disableNfs: (request, { daemon, start }) => start(serviceJob, disableNfsGateways(daemon, request)),
    exports: (_, { cluster }) => listExports(cluster),
    createExport: (request, { cluster, signal }) => createExport(cluster, request, signal),
    removeExport: ({ pseudo_path }, { cluster }) => removeExport(cluster, pseudo_path),
  },
};
