import type { Routes } from "#api/route.ts";
import type { diskEndpoints } from "./contract.ts";

export const routes: Routes<typeof diskEndpoints> = {
  disks: { method: "GET", path: "/1.0/disks" },
  availableDisks: { method: "GET", path: "/1.0/disks/available", deadline: "ceph" },
  diskInventory: { method: "GET", path: "/1.0/disks/inventory", deadline: "ceph" },
  removeDisk: { method: "DELETE", path: "/1.0/disks/{osdid}" },
  planDiskRemoval: { method: "POST", path: "/1.0/disks/{osdid}/remove/plan", deadline: "ceph" },
  planDiskReplacement: { method: "POST", path: "/1.0/disks/{osdid}/replace/plan", deadline: "ceph" },
  planDiskClass: { method: "POST", path: "/1.0/disks/class/plan", deadline: "ceph" },
  setDiskClass: { method: "POST", path: "/1.0/disks/class" },
  planDiskGrowth: { method: "POST", path: "/1.0/disks/grow/plan", deadline: "ceph" },
  osdSize: { method: "GET", path: "/1.0/disks/{osdid}/size", deadline: "ceph" },
  growDisks: { method: "POST", path: "/1.0/disks/grow" },
  adoptDisks: { method: "POST", path: "/1.0/disks/adopt" },
  replaceDisk: { method: "POST", path: "/1.0/disks/{osdid}/replace", deadline: "disks" },
  confirmReplacement: { method: "POST", path: "/1.0/disks/replacements/confirm", deadline: "ceph" },
  vacateDisk: { method: "POST", path: "/1.0/disks/{osdid}/vacate" },
  wipeDisk: { method: "POST", path: "/1.0/disks/wipe", deadline: "minutes" },
  cancelDiskRemoval: { method: "POST", path: "/1.0/disks/{osdid}/remove/cancel", deadline: "ceph" },
  restartOsd: { method: "POST", path: "/1.0/disks/{osdid}/restart", deadline: "ceph" },
  stopOsd: { method: "POST", path: "/1.0/disks/{osdid}/stop", deadline: "ceph" },
  startOsd: { method: "POST", path: "/1.0/disks/{osdid}/start", deadline: "ceph" },
  rotateOsdKey: { method: "POST", path: "/1.0/disks/{osdid}/rotate-key", deadline: "ceph" },
  rekeyOsd: { method: "POST", path: "/1.0/disks/{osdid}/rekey", deadline: "ceph" },
  encryptionSupport: { method: "GET", path: "/1.0/disks/encryption-support", deadline: "ceph" },
  addDisks: { method: "POST", path: "/1.0/disks", deadline: "disks" },
};
