import type { Routes } from "../../api/route.ts";
import type { diskEndpoints } from "./contract.ts";

export const diskRoutes: Routes<typeof diskEndpoints> = {
  disks: { method: "GET", path: "/1.0/disks" },
  availableDisks: { method: "GET", path: "/1.0/disks/available" },
  diskInventory: { method: "GET", path: "/1.0/disks/inventory" },
  removeDisk: { method: "DELETE", path: "/1.0/disks/{osdid}" },
  adoptDisks: { method: "POST", path: "/1.0/disks/adopt" },
  replaceDisk: { method: "POST", path: "/1.0/disks/{osdid}/replace" },
  vacateDisk: { method: "POST", path: "/1.0/disks/{osdid}/vacate" },
  wipeDisk: { method: "POST", path: "/1.0/disks/wipe", deadline: "minutes" },
  cancelDiskRemoval: { method: "POST", path: "/1.0/disks/{osdid}/remove/cancel" },
  restartOsd: { method: "POST", path: "/1.0/disks/{osdid}/restart" },
  stopOsd: { method: "POST", path: "/1.0/disks/{osdid}/stop" },
  startOsd: { method: "POST", path: "/1.0/disks/{osdid}/start" },
  rotateOsdKey: { method: "POST", path: "/1.0/disks/{osdid}/rotate-key" },
  rekeyOsd: { method: "POST", path: "/1.0/disks/{osdid}/rekey" },
  encryptionSupport: { method: "GET", path: "/1.0/disks/encryption-support" },
  addDisks: { method: "POST", path: "/1.0/disks" },
};
