import type { Routes } from "#api/route.ts";
import type { failureDomainEndpoints } from "./contract.ts";

export const routes: Routes<typeof failureDomainEndpoints> = {
  planFailureDomain: { method: "POST", path: "/1.0/cluster/failure-domain/plan" },
  setFailureDomain: { method: "PUT", path: "/1.0/cluster/failure-domain" },
  zones: { method: "GET", path: "/1.0/cluster/zones" },
  setZone: { method: "PUT", path: "/1.0/cluster/zones" },
};
