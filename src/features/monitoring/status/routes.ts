import type { Routes } from "../../../api/route.ts";
import type { statusEndpoints } from "./contract.ts";

export const routes: Routes<typeof statusEndpoints> = {
  server: { method: "GET", path: "/1.0" },
  ready: { method: "GET", path: "/1.0/ready", deadline: "asked" },
  status: { method: "GET", path: "/1.0/status" },
  health: { method: "GET", path: "/1.0/health" },
  services: { method: "GET", path: "/1.0/services" },
  settings: { method: "GET", path: "/1.0/settings" },
  setting: { method: "GET", path: "/1.0/settings/{key}" },
  setSetting: { method: "PUT", path: "/1.0/settings/{key}", deadline: "ceph" },
  resetSetting: { method: "DELETE", path: "/1.0/settings/{key}", deadline: "ceph" },
  journal: { method: "GET", path: "/1.0/journal" },
};
