import type { Routes } from "#api/route.ts";
import type { upgradeEndpoints } from "./contract.ts";

export const routes: Routes<typeof upgradeEndpoints> = {
  programs: { method: "GET", path: "/1.0/programs", deadline: "ceph" },
  planUpgrade: { method: "GET", path: "/1.0/cluster/upgrade", deadline: "ceph" },
  checkUpgrade: { method: "GET", path: "/1.0/cluster/upgrade/check", deadline: "ceph" },
  upgrade: { method: "POST", path: "/1.0/cluster/upgrade", deadline: "ceph" },
  rotateKeys: { method: "POST", path: "/1.0/cluster/rotate-keys", deadline: "ceph" },
  rekeyOsdLive: { method: "POST", path: "/1.0/disks/{osdid}/rekey-live" },
  rekeyService: { method: "POST", path: "/1.0/services/{service}/rekey", deadline: "ceph" },
  restartService: { method: "POST", path: "/1.0/services/{service}/restart", deadline: "ceph" },
  tryDaemon: { method: "POST", path: "/1.0/programs/trial", deadline: "ceph" },
  restartInTurn: { method: "POST", path: "/1.0/cluster/restart" },
};
