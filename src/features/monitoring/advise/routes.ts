import type { Routes } from "#api/route.ts";
import type { adviseEndpoints } from "./contract.ts";

export const routes: Routes<typeof adviseEndpoints> = {
  advice: { method: "GET", path: "/1.0/advice", deadline: "ceph" },
};
