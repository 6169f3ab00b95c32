import type { Routes } from "#api/route.ts";
import type { ingressEndpoints } from "./contract.ts";

export const routes: Routes<typeof ingressEndpoints> = {
  ingress: { method: "GET", path: "/1.0/services/ingress" },
  suggestVirtualIp: { method: "GET", path: "/1.0/services/ingress/suggestion", deadline: "ceph" },
  virtualIpConnections: { method: "GET", path: "/1.0/services/ingress/connections" },
  enableIngress: { method: "PUT", path: "/1.0/services/ingress", deadline: "ceph" },
  disableIngress: { method: "DELETE", path: "/1.0/services/ingress" },
};
