import type { Routes } from "#api/route.ts";
import type { nameEndpoints } from "./contract.ts";

export const routes: Routes<typeof nameEndpoints> = {
  lanName: { method: "GET", path: "/1.0/name" },
  setLanName: { method: "PUT", path: "/1.0/name", deadline: "ceph" },
  disableLanName: { method: "DELETE", path: "/1.0/name" },
  lanNameResponder: { method: "GET", path: "/1.0/name/responder" },
};
