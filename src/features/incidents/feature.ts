import type { Feature } from "../../node/feature.ts";
import { incidentEndpoints } from "./contract.ts";
import { currentIncidents } from "./current.ts";

/** Turns symptoms into incidents, one for each root cause. */
export const feature: Feature<typeof incidentEndpoints> = {
  endpoints: incidentEndpoints,
  handlers: {
    incidents: (_, { daemon }) => currentIncidents(daemon),
  },
};
