import type { Routes } from "#api/route.ts";
import type { nfsEndpoints } from "./contract.ts";

export const routes: Routes<typeof nfsEndpoints> = {
  nfs: { method: "GET", path: "/1.0/services/nfs" },
  enableNfs: { method: "PUT", path: "/1.0/services/nfs", deadline: "ceph", storesData: true },
  disableNfs: { method: "DELETE", path: "/1.0/services/nfs" },
  exports: { method: "GET", path: "/1.0/nfs/exports" },
  createExport: { method: "POST", path: "/1.0/nfs/exports", deadline: "ceph" },
  removeExport: { method: "DELETE", path: "/1.0/nfs/exports" },
};
