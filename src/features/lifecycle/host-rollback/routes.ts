import type { Routes } from "#api/route.ts";
import type { rollbackEndpoints } from "./contract.ts";

export const routes: Routes<typeof rollbackEndpoints> = {
  planRollbackRecovery: { method: "GET", path: "/1.0/cluster/recovery/rollback", deadline: "ceph" },
  recoverFromRollback: { method: "POST", path: "/1.0/cluster/recovery/rollback", deadline: "ceph" },
  osdEpochs: { method: "GET", path: "/1.0/cluster/recovery/osd-epochs" },
};
