import type { Routes } from "#api/route.ts";
import type { whyEndpoints } from "./contract.ts";

export const routes: Routes<typeof whyEndpoints> = {
  explain: { method: "GET", path: "/1.0/mesh/explain/{subject}", deadline: "ceph" },
  plan: { method: "GET", path: "/1.0/plan", deadline: "ceph" },
  history: { method: "GET", path: "/1.0/history" },
};
