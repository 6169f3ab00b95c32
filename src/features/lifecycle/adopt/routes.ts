import type { Routes } from "#api/route.ts";
import type { adoptEndpoints } from "./contract.ts";

export const routes: Routes<typeof adoptEndpoints> = {
  adoptCluster: { method: "POST", path: "/1.0/cluster/adopt" },
  planTakeOver: { method: "GET", path: "/1.0/cluster/take-over", deadline: "ceph" },
  takeOver: { method: "POST", path: "/1.0/cluster/take-over" },
};
