import type { EndpointOf } from "../api/route.ts";
import { adoptRoutes } from "./adopt/routes.ts";
import { backupRoutes } from "./backup/routes.ts";
import { configRoutes } from "./config/routes.ts";
import { diskRoutes } from "./disks/routes.ts";
import { doctorRoutes } from "./doctor/routes.ts";
import { failureDomainRoutes } from "./failure-domain/routes.ts";
import { fileSystemRoutes } from "./file-systems/routes.ts";
import { jobRoutes } from "./jobs/routes.ts";
import { maintenanceRoutes } from "./maintenance/routes.ts";
import { memberRoutes } from "./members/routes.ts";
import { meshRoutes } from "./mesh/routes.ts";
import { moveInRoutes } from "./move-in/routes.ts";
import { networkRoutes } from "./networks/routes.ts";
import { nfsRoutes } from "./nfs/routes.ts";
import { panelRoutes } from "./panels/routes.ts";
import { placementRoutes } from "./placement/routes.ts";
import { poolRoutes } from "./pools/routes.ts";
import { recoveryRoutes } from "./recovery/routes.ts";
import { replicationRoutes } from "./replication/routes.ts";
import { s3Routes } from "./s3/routes.ts";
import { serviceRoutes } from "./services/routes.ts";
import { statusRoutes } from "./status/routes.ts";
import { uiRoutes } from "./ui/routes.ts";
import { upgradeRoutes } from "./upgrade/routes.ts";
import { whyRoutes } from "./why/routes.ts";

/**
 * Every request of the API but the event stream, the metrics and the OpenAPI document. Client, server and the pages about
 * them are made of this table and of the contracts; it is plain data, for the CLI starts with it.
 */
export const routes = {
  ...statusRoutes,
  ...meshRoutes,
  ...whyRoutes,
  ...doctorRoutes,
  ...uiRoutes,
  ...memberRoutes,
  ...placementRoutes,
  ...adoptRoutes,
  ...moveInRoutes,
  ...maintenanceRoutes,
  ...recoveryRoutes,
  ...backupRoutes,
  ...networkRoutes,
  ...upgradeRoutes,
  ...failureDomainRoutes,
  ...diskRoutes,
  ...serviceRoutes,
  ...nfsRoutes,
  ...panelRoutes,
  ...s3Routes,
  ...poolRoutes,
  ...fileSystemRoutes,
  ...replicationRoutes,
  ...configRoutes,
  ...jobRoutes,
};

export type RouteName = keyof typeof routes;
/** What each route takes and answers. */
export type Endpoints = { readonly [Name in RouteName]: EndpointOf<(typeof routes)[Name]> };
