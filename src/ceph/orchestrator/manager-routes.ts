/**
 * The routes that our manager module (orch-*.py) calls. The manager's socket refuses all other routes. A test
 * compares this list with the module.
 */
export const managerRoutes: readonly string[] = [
  "GET /1.0",
  "GET /1.0/status",
  "GET /1.0/jobs/{id}/wait",

  "GET /1.0/mesh",
  "POST /1.0/mesh/approve",
  "POST /1.0/cluster/members/remove/plan",
  "POST /1.0/cluster/members/remove",
  "PUT /1.0/ops/maintenance/{node}",
  "GET /1.0/cluster/upgrade",
  "POST /1.0/cluster/restart",

  "GET /1.0/disks",
  "GET /1.0/disks/inventory",
  "POST /1.0/disks",
  "POST /1.0/disks/wipe",
  "DELETE /1.0/disks/{osdid}",
  ...["replace", "vacate", "remove/cancel", "restart", "rekey", "start", "stop"].map(
    (action) => `POST /1.0/disks/{osdid}/${action}`,
  ),

  "PUT /1.0/services/{daemon}",
  "POST /1.0/services/{service}/restart",
  "POST /1.0/services/{service}/rekey",
  ...["GET", "PUT", "DELETE"].flatMap((method) =>
    ["rgw", "ingress", "nfs", "rbd-mirror", "cephfs-mirror"].map((kind) => `${method} /1.0/services/${kind}`),
  ),
  ...["GET", "POST", "DELETE"].map((method) => `${method} /1.0/nfs/exports`),
];
