import type { Routes } from "#api/route.ts";
import type { trendEndpoints } from "./contract.ts";

export const routes: Routes<typeof trendEndpoints> = {
  trafficTrend: { method: "GET", path: "/1.0/trends/traffic" },
  usageTrend: { method: "GET", path: "/1.0/trends/usage" },
  linkFaults: { method: "GET", path: "/1.0/trends/links" },
  nodeLoad: { method: "GET", path: "/1.0/trends/load", deadline: "ceph" },
  trafficCounters: { method: "GET", path: "/1.0/trends/counters", deadline: "ceph" },
  trendRecords: { method: "GET", path: "/1.0/trends/records" },
};
