import type { Routes } from "#api/route.ts";
import type { moveInEndpoints } from "./contract.ts";

export const routes: Routes<typeof moveInEndpoints> = {
  planMoveIn: { method: "POST", path: "/1.0/cluster/move-in/plan", deadline: "ceph" },
  moveIn: { method: "POST", path: "/1.0/cluster/move-in" },
};
