import type { Routes } from "#api/route.ts";
import type { statusEndpoints } from "./contract.ts";

export const routes: Routes<typeof statusEndpoints> = {
  server: { method: "GET", path: "/1.0" },
  ready: { method: "GET", path: "/1.0/ready", deadline: "asked" },
  status: { method: "GET", path: "/1.0/status" },
  health: { method: "GET", path: "/1.0/health" },
  services: { method: "GET", path: "/1.0/services" },
  journal: { method: "GET", path: "/1.0/journal" },
};
