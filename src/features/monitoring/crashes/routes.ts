import type { Routes } from "#api/route.ts";
import type { crashEndpoints } from "./contract.ts";

export const routes: Routes<typeof crashEndpoints> = {
  archiveCrashes: { method: "POST", path: "/1.0/crashes/archive", deadline: "ceph" },
};
