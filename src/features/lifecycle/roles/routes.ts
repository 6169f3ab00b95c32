import type { Routes } from "#api/route.ts";
import type { placementEndpoints } from "./contract.ts";

export const routes: Routes<typeof placementEndpoints> = {
  capabilities: { method: "GET", path: "/1.0/cluster/capabilities" },
  bootstrapCeph: { method: "PUT", path: "/1.0/ceph/bootstrap" },
  placement: { method: "GET", path: "/1.0/placement" },
  setPlacement: { method: "PUT", path: "/1.0/placement", deadline: "minutes" },
  clearPlacement: { method: "DELETE", path: "/1.0/placement", deadline: "ceph" },
};
