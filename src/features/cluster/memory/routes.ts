import type { Routes } from "#api/route.ts";
import type { memoryEndpoints } from "./contract.ts";

export const routes: Routes<typeof memoryEndpoints> = {
  memory: { method: "GET", path: "/1.0/memory" },
  setMemoryBudget: { method: "PUT", path: "/1.0/memory/budget", deadline: "ceph" },
  resetMemoryBudget: { method: "DELETE", path: "/1.0/memory/budget", deadline: "ceph" },
};
