import type { Feature } from "../../node/feature.ts";
import { failureDomainEndpoints } from "./contract.ts";
import { checkNode, listZones, planDomainJob, setDomainJob, setZoneJob } from "./failure-domain.ts";

/** Where hosts lie, and over what copies are spread. */
export const feature: Feature<typeof failureDomainEndpoints> = {
  endpoints: failureDomainEndpoints,
  jobs: [planDomainJob, setDomainJob, setZoneJob],
  handlers: {
    planFailureDomain: (request, { start }) => start(planDomainJob, request),
    setFailureDomain: (request, { start }) => start(setDomainJob, request),
    zones: (_, { cluster, signal }) => listZones(cluster, signal),
    setZone: (request, { cluster, start }) => {
      checkNode(cluster, request.node);
      return start(setZoneJob, request);
    },
  },
};
