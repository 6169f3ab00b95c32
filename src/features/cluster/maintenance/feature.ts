import type { Feature } from "#node/feature.ts";
import { maintenancePrefix } from "#node/member/maintained.ts";
import { maintenanceEndpoints } from "./contract.ts";
import { maintenance, maintenanceJob } from "./maintenance.ts";

/** A host that is away on purpose. */
export const feature: Feature<typeof maintenanceEndpoints> = {
  endpoints: maintenanceEndpoints,
  operationSettings: [maintenancePrefix],
  jobs: [maintenanceJob],
  handlers: { maintenance },
};
