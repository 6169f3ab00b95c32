import type { Feature } from "../../node/feature.ts";
import { maintenanceEndpoints } from "./contract.ts";
import { checkMaintenance, maintenanceJob } from "./maintenance.ts";

/** A host that is away on purpose. */
export const feature: Feature<typeof maintenanceEndpoints> = {
  endpoints: maintenanceEndpoints,
  jobs: [maintenanceJob],
  handlers: {
    maintenance: (request, { daemon, start }) => {
      checkMaintenance(daemon, request);
      return start(maintenanceJob, request);
    },
  },
};
