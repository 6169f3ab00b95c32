import type { Routes } from "#api/route.ts";
import type { capacityEndpoints } from "./contract.ts";

export const routes: Routes<typeof capacityEndpoints> = {
  capacity: { method: "GET", path: "/1.0/capacity" },
  planCapacity: { method: "POST", path: "/1.0/capacity/plan", deadline: "ceph" },
  raiseFullRatio: { method: "PUT", path: "/1.0/capacity/full-ratio", deadline: "ceph" },
  restoreFullRatio: { method: "DELETE", path: "/1.0/capacity/full-ratio", deadline: "ceph" },
};
