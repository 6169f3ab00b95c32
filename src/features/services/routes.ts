import type { Routes } from "../../api/route.ts";
import type { serviceEndpoints } from "./contract.ts";

export const routes: Routes<typeof serviceEndpoints> = {
  gateways: { method: "GET", path: "/1.0/services/rgw" },
  enableGateway: { method: "PUT", path: "/1.0/services/rgw", deadline: "ceph" },
  disableGateway: { method: "DELETE", path: "/1.0/services/rgw" },
  setGatewayCertificate: {
    method: "PUT",
    path: "/1.0/services/rgw/certificate",
    deadline: "ceph",
    aliases: ["/1.0/certificates/rgw"],
  },
  mirrors: { method: "GET", path: "/1.0/services/rbd-mirror" },
  enableMirror: { method: "PUT", path: "/1.0/services/rbd-mirror", deadline: "ceph" },
  disableMirror: { method: "DELETE", path: "/1.0/services/rbd-mirror" },
  fileMirrors: { method: "GET", path: "/1.0/services/cephfs-mirror" },
  enableFileMirror: { method: "PUT", path: "/1.0/services/cephfs-mirror", deadline: "ceph" },
  disableFileMirror: { method: "DELETE", path: "/1.0/services/cephfs-mirror" },
  counted: { method: "GET", path: "/1.0/services/{daemon}" },
  enableCounted: { method: "PUT", path: "/1.0/services/{daemon}" },
  disableCounted: { method: "DELETE", path: "/1.0/services/{daemon}" },
  ingress: { method: "GET", path: "/1.0/services/ingress" },
  enableIngress: { method: "PUT", path: "/1.0/services/ingress", deadline: "ceph" },
  disableIngress: { method: "DELETE", path: "/1.0/services/ingress" },
};
