import type { Routes } from "#api/route.ts";
import type { doctorEndpoints } from "./contract.ts";

export const routes: Routes<typeof doctorEndpoints> = {
  examine: { method: "GET", path: "/1.0/doctor", deadline: "ceph" },
  examineNode: { method: "GET", path: "/1.0/doctor/node", deadline: "ceph" },
  problemReport: { method: "GET", path: "/1.0/doctor/report", deadline: "ceph" },
  nodeLogs: { method: "GET", path: "/1.0/doctor/logs", deadline: "ceph" },
};
