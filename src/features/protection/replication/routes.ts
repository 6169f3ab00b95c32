import type { Routes } from "#api/route.ts";
import type { replicationEndpoints } from "./contract.ts";

export const routes: Routes<typeof replicationEndpoints> = {
  mirrors: { method: "GET", path: "/1.0/services/rbd-mirror" },
  enableMirror: { method: "PUT", path: "/1.0/services/rbd-mirror", deadline: "ceph" },
  disableMirror: { method: "DELETE", path: "/1.0/services/rbd-mirror" },
  fileMirrors: { method: "GET", path: "/1.0/services/cephfs-mirror" },
  enableFileMirror: { method: "PUT", path: "/1.0/services/cephfs-mirror", deadline: "ceph" },
  disableFileMirror: { method: "DELETE", path: "/1.0/services/cephfs-mirror" },
  fileReplication: { method: "GET", path: "/1.0/replication/cephfs", deadline: "minutes" },
  fileProgress: { method: "GET", path: "/1.0/replication/cephfs/progress", deadline: "ceph" },
  enableFileReplication: { method: "POST", path: "/1.0/replication/cephfs/enable", deadline: "minutes" },
  disableFileReplication: { method: "POST", path: "/1.0/replication/cephfs/disable", deadline: "minutes" },
  exportCluster: { method: "POST", path: "/1.0/cluster/export", deadline: "ceph", storesData: true },
  remotes: { method: "GET", path: "/1.0/remotes", deadline: "ceph", aliases: ["/1.0/client/remotes"] },
  importRemote: { method: "PUT", path: "/1.0/remotes/{name}", deadline: "minutes", storesData: true },
  removeRemote: {
    method: "DELETE",
    path: "/1.0/remotes/{name}",
    deadline: "minutes",
    aliases: ["/1.0/client/remotes/{name}"],
  },
  replication: { method: "GET", path: "/1.0/replication/rbd", deadline: "minutes" },
  enableReplication: { method: "POST", path: "/1.0/replication/rbd/enable", deadline: "minutes" },
  disableReplication: { method: "POST", path: "/1.0/replication/rbd/disable", deadline: "minutes" },
  configureReplication: { method: "POST", path: "/1.0/replication/rbd/configure", deadline: "minutes" },
  resyncReplication: { method: "POST", path: "/1.0/replication/rbd/resync", deadline: "minutes" },
  promoteSite: { method: "POST", path: "/1.0/replication/rbd/promote", deadline: "minutes" },
  demoteSite: { method: "POST", path: "/1.0/replication/rbd/demote", deadline: "minutes" },
};
