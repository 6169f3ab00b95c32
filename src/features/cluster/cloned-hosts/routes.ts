import type { Routes } from "#api/route.ts";
import type { duplicateEndpoints } from "./contract.ts";

export const routes: Routes<typeof duplicateEndpoints> = {
  unblock: { method: "POST", path: "/1.0/cluster/unblock", deadline: "ceph" },
};
