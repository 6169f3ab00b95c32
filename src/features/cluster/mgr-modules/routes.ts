import type { Routes } from "#api/route.ts";
import type { moduleEndpoints } from "./contract.ts";

export const routes: Routes<typeof moduleEndpoints> = {
  dashboard: { method: "GET", path: "/1.0/services/dashboard", deadline: "ceph" },
  enableDashboard: { method: "PUT", path: "/1.0/services/dashboard", deadline: "minutes", storesData: true },
  disableDashboard: { method: "DELETE", path: "/1.0/services/dashboard", deadline: "ceph" },
  prometheus: { method: "GET", path: "/1.0/services/prometheus", deadline: "ceph" },
  enablePrometheus: { method: "PUT", path: "/1.0/services/prometheus", deadline: "minutes" },
  disablePrometheus: { method: "DELETE", path: "/1.0/services/prometheus", deadline: "ceph" },
};
