import type { Routes } from "#api/route.ts";
import type { incidentEndpoints } from "./contract.ts";

export const routes: Routes<typeof incidentEndpoints> = {
  incidents: { method: "GET", path: "/1.0/incidents" },
  diskHealth: { method: "GET", path: "/1.0/disks/health" },
  otherDiskHealth: { method: "GET", path: "/1.0/disks/other-health" },
  repairCopies: { method: "POST", path: "/1.0/incidents/repair-copies", deadline: "ceph" },
  acceptDisk: { method: "POST", path: "/1.0/disks/accepted-values" },
  locateDisk: { method: "POST", path: "/1.0/disks/{osdid}/locate", deadline: "ceph" },
};
