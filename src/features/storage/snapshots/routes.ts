import type { Routes } from "#api/route.ts";
import type { snapshotEndpoints } from "./contract.ts";

export const routes: Routes<typeof snapshotEndpoints> = {
  snapshots: { method: "GET", path: "/1.0/snapshots/{target}", deadline: "minutes" },
  snapshotFiles: { method: "GET", path: "/1.0/snapshots/{target}/files", deadline: "minutes" },
  createSnapshot: { method: "POST", path: "/1.0/snapshots", deadline: "minutes" },
  removeSnapshot: { method: "DELETE", path: "/1.0/snapshots", deadline: "minutes" },
  releaseHolds: { method: "DELETE", path: "/1.0/snapshot-holds" },
  planSnapshotPurge: { method: "GET", path: "/1.0/snapshot-purge", deadline: "minutes" },
  purgeSnapshots: { method: "POST", path: "/1.0/snapshot-purge", deadline: "minutes" },
  restoreSnapshot: { method: "POST", path: "/1.0/snapshots/restore", deadline: "minutes" },
  snapshotPolicies: { method: "GET", path: "/1.0/snapshot-policies" },
  setSnapshotPolicy: { method: "PUT", path: "/1.0/snapshot-policies", deadline: "minutes" },
  removeSnapshotPolicy: { method: "DELETE", path: "/1.0/snapshot-policies" },
};
