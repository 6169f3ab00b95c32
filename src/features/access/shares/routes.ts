import type { Routes } from "#api/route.ts";
import type { shareEndpoints } from "./contract.ts";

export const routes: Routes<typeof shareEndpoints> = {
  shares: { method: "GET", path: "/1.0/shares", deadline: "ceph" },
  createShare: { method: "POST", path: "/1.0/shares", deadline: "ceph", storesData: true },
  share: { method: "GET", path: "/1.0/shares/{name}", deadline: "ceph" },
  setShare: { method: "PUT", path: "/1.0/shares/{name}", deadline: "ceph" },
  renameShare: { method: "POST", path: "/1.0/shares/{name}/rename", deadline: "ceph" },
  removeShare: { method: "DELETE", path: "/1.0/shares/{name}", deadline: "ceph" },
  shareUsage: { method: "GET", path: "/1.0/shares/{name}/usage", deadline: "ceph" },
  shareSessions: { method: "GET", path: "/1.0/share-sessions", deadline: "ceph" },
  formerShares: { method: "GET", path: "/1.0/removed-shares", deadline: "ceph" },
  repairShare: { method: "POST", path: "/1.0/shares/{name}/repair" },
  emptyRecycleBin: { method: "DELETE", path: "/1.0/shares/{name}/recycle-bin" },
  undeleteFile: { method: "POST", path: "/1.0/shares/{name}/undelete", deadline: "minutes" },
  homeFolders: { method: "GET", path: "/1.0/home-folders" },
  setHomeFolders: { method: "PUT", path: "/1.0/home-folders", deadline: "ceph", storesData: true },
};
