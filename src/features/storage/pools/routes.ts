import type { Routes } from "#api/route.ts";
import type { poolEndpoints } from "./contract.ts";

export const routes: Routes<typeof poolEndpoints> = {
  pools: { method: "GET", path: "/1.0/pools", deadline: "ceph" },
  createPool: { method: "POST", path: "/1.0/pools", deadline: "minutes", storesData: true },
  planPoolClass: { method: "POST", path: "/1.0/pools-op/class/plan", deadline: "ceph" },
  setPoolClass: { method: "POST", path: "/1.0/pools-op/class" },
  planPool: { method: "POST", path: "/1.0/pools-op/create/plan", deadline: "ceph" },
  planConversion: { method: "POST", path: "/1.0/pools-op/convert/plan", deadline: "ceph" },
  convertPools: { method: "POST", path: "/1.0/pools-op/convert", deadline: "ceph" },
  removePool: { method: "DELETE", path: "/1.0/pools/{pool}", deadline: "minutes" },
  planReplicas: { method: "POST", path: "/1.0/pools-op/plan", deadline: "ceph" },
  setReplicas: { method: "PUT", path: "/1.0/pools-op", deadline: "ceph" },
};
