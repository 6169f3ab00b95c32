import type { Routes } from "#api/route.ts";
import type { serviceEndpoints } from "./contract.ts";

export const routes: Routes<typeof serviceEndpoints> = {
  probeService: { method: "GET", path: "/1.0/services/{service}/probe", deadline: "ceph" },
  prepareMove: { method: "POST", path: "/1.0/services/move-preparation", deadline: "ceph" },
  counted: { method: "GET", path: "/1.0/services/{daemon}" },
  enableCounted: { method: "PUT", path: "/1.0/services/{daemon}" },
  disableCounted: { method: "DELETE", path: "/1.0/services/{daemon}" },
};
