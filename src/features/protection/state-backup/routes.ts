import type { Routes } from "#api/route.ts";
import type { backupEndpoints } from "./contract.ts";

export const routes: Routes<typeof backupEndpoints> = {
  backup: { method: "POST", path: "/1.0/cluster/backup", deadline: "ceph" },
  restore: { method: "POST", path: "/1.0/cluster/restore", deadline: "ceph" },
};
