import type { Routes } from "#api/route.ts";
import type { hostUpdateEndpoints } from "./contract.ts";

export const routes: Routes<typeof hostUpdateEndpoints> = {
  hostState: { method: "GET", path: "/1.0/update/host" },
  downloadSystemUpdates: { method: "POST", path: "/1.0/update/host/download" },
};
