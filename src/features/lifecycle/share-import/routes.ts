import type { Routes } from "#api/route.ts";
import type { importEndpoints } from "./contract.ts";

export const routes: Routes<typeof importEndpoints> = {
  importShare: { method: "POST", path: "/1.0/shares/{name}/import", deadline: "ceph" },
  failedImport: { method: "GET", path: "/1.0/shares/{name}/failed-import" },
};
