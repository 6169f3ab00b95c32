import type { Routes } from "#api/route.ts";
import type { recoveryEndpoints } from "./contract.ts";

export const routes: Routes<typeof recoveryEndpoints> = {
  reset: { method: "POST", path: "/1.0/cluster/reset", deadline: "minutes" },
  planRecovery: { method: "GET", path: "/1.0/cluster/recovery", deadline: "ceph" },
  recover: { method: "POST", path: "/1.0/cluster/recovery", deadline: "ceph" },
  planMonitorRebuild: { method: "GET", path: "/1.0/cluster/recovery/monitors" },
  rebuildMonitors: {
    method: "POST",
    path: "/1.0/cluster/recovery/monitors",
    deadline: "ceph",
    storesData: true,
  },
  recoverFileSystem: { method: "POST", path: "/1.0/cluster/recovery/file-system", deadline: "ceph" },
  giveUpData: { method: "POST", path: "/1.0/cluster/recovery/lost-data", deadline: "ceph" },
  acceptLosses: { method: "POST", path: "/1.0/cluster/recovery/accepted-losses" },
  checkDiskKeys: { method: "POST", path: "/1.0/cluster/recovery/disk-keys", deadline: "ceph" },
};
