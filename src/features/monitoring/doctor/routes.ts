import type { Routes } from "../../../api/route.ts";
import type { doctorEndpoints } from "./contract.ts";

export const routes: Routes<typeof doctorEndpoints> = {
  examine: { method: "GET", path: "/1.0/doctor", deadline: "ceph" },
  examineNode: { method: "GET", path: "/1.0/doctor/node", deadline: "ceph" },
};
