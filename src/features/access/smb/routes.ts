import type { Routes } from "#api/route.ts";
import type { smbEndpoints } from "./contract.ts";

export const routes: Routes<typeof smbEndpoints> = {
  smb: { method: "GET", path: "/1.0/services/smb" },
  enableSmb: { method: "PUT", path: "/1.0/services/smb", deadline: "ceph", storesData: true },
  disableSmb: { method: "DELETE", path: "/1.0/services/smb" },
  smbOpenFiles: { method: "GET", path: "/1.0/services/smb/open-files", deadline: "ceph" },
  smbEndangeredFiles: { method: "GET", path: "/1.0/services/smb/endangered-files", deadline: "ceph" },
  smbReadOnly: { method: "GET", path: "/1.0/services/smb/read-only", deadline: "ceph" },
  smbRecordFormat: { method: "GET", path: "/1.0/services/smb/record-format", deadline: "ceph" },
  takeSmbRecords: { method: "POST", path: "/1.0/services/smb/records", deadline: "ceph" },
  findSmbChanges: { method: "POST", path: "/1.0/find/changes" },
  deliverSmbChanges: { method: "POST", path: "/1.0/services/smb/changes", deadline: "ceph" },
  smbApplied: { method: "GET", path: "/1.0/services/smb/applied" },
};
