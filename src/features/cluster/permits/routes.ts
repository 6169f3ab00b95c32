import type { Routes } from "#api/route.ts";
import type { permitEndpoints } from "./contract.ts";

export const routes: Routes<typeof permitEndpoints> = {
  // A grant is up to three writes to etcd, each of which can take seconds on a busy disk.
  recordPermit: { method: "POST", path: "/1.0/permits/records", deadline: "ceph" },
};
