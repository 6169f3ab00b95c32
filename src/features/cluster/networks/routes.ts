import type { Routes } from "#api/route.ts";
import type { networkEndpoints } from "./contract.ts";

export const routes: Routes<typeof networkEndpoints> = {
  networks: { method: "GET", path: "/1.0/cluster/networks" },
  changeNetworks: { method: "PUT", path: "/1.0/cluster/networks", deadline: "ceph" },
};
