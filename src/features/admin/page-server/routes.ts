import type { Routes } from "../../../api/route.ts";
import type { uiEndpoints } from "./contract.ts";

export const routes: Routes<typeof uiEndpoints> = {
  openPage: { method: "PUT", path: "/1.0/ui", deadline: "ceph" },
  closePage: { method: "DELETE", path: "/1.0/ui", deadline: "ceph" },
  pageCertificate: { method: "GET", path: "/1.0/ui/certificate", deadline: "ceph" },
  redeemPageLink: { method: "POST", path: "/1.0/ui/sessions" },
  accounts: { method: "GET", path: "/1.0/ui/accounts", deadline: "ceph" },
  addAccount: { method: "POST", path: "/1.0/ui/accounts", deadline: "ceph" },
  resetAccount: { method: "POST", path: "/1.0/ui/accounts/{name}/reset", deadline: "ceph" },
  setAccountRole: { method: "PUT", path: "/1.0/ui/accounts/{name}/role", deadline: "ceph" },
  removeAccount: { method: "DELETE", path: "/1.0/ui/accounts/{name}", deadline: "ceph" },
  activity: { method: "GET", path: "/1.0/ui/activity" },
  pageAuthority: { method: "GET", path: "/1.0/ui/authority", deadline: "ceph" },
  createPageAuthority: { method: "PUT", path: "/1.0/ui/authority", deadline: "ceph" },
  replacePageAuthority: { method: "POST", path: "/1.0/ui/authority/replace", deadline: "ceph" },
  exchangePageState: { method: "POST", path: "/1.0/ui/exchange" },
};
