import type { Routes } from "#api/route.ts";
import type { maintenanceEndpoints } from "./contract.ts";

export const routes: Routes<typeof maintenanceEndpoints> = {
  maintenance: { method: "PUT", path: "/1.0/ops/maintenance/{node}" },
};
