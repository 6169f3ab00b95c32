import type { Routes } from "#api/route.ts";
import type { certificateEndpoints } from "./contract.ts";

export const routes: Routes<typeof certificateEndpoints> = {
  pageAuthority: { method: "GET", path: "/1.0/ui/authority", deadline: "ceph" },
  createPageAuthority: { method: "PUT", path: "/1.0/ui/authority", deadline: "ceph" },
  replacePageAuthority: { method: "POST", path: "/1.0/ui/authority/replace", deadline: "ceph" },
};
