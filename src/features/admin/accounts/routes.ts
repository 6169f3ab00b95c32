import type { Routes } from "#api/route.ts";
import type { accountEndpoints } from "./contract.ts";

export const routes: Routes<typeof accountEndpoints> = {
  accounts: { method: "GET", path: "/1.0/ui/accounts", deadline: "ceph" },
  addAccount: { method: "POST", path: "/1.0/ui/accounts", deadline: "ceph", storesData: true },
  resetAccount: { method: "POST", path: "/1.0/ui/accounts/{name}/reset", deadline: "ceph" },
  setAccountRole: { method: "PUT", path: "/1.0/ui/accounts/{name}/role", deadline: "ceph" },
  removeAccount: { method: "DELETE", path: "/1.0/ui/accounts/{name}", deadline: "ceph" },
  activity: { method: "GET", path: "/1.0/ui/activity" },
  exchangePageState: { method: "POST", path: "/1.0/ui/exchange" },
};
