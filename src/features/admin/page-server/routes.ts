import type { Routes } from "#api/route.ts";
import type { uiEndpoints } from "./contract.ts";

export const routes: Routes<typeof uiEndpoints> = {
  openPage: { method: "PUT", path: "/1.0/ui", deadline: "ceph" },
  closePage: { method: "DELETE", path: "/1.0/ui", deadline: "ceph" },
  pageCertificate: { method: "GET", path: "/1.0/ui/certificate", deadline: "ceph" },
  pageAccess: { method: "GET", path: "/1.0/ui" },
  redeemPageLink: { method: "POST", path: "/1.0/ui/sessions" },
};
