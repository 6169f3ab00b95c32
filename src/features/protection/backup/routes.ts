import type { Routes } from "#api/route.ts";
import type { dataBackupEndpoints } from "./contract.ts";

export const routes: Routes<typeof dataBackupEndpoints> = {
  backupTargets: { method: "GET", path: "/1.0/backup/targets" },
  addBackupTarget: { method: "POST", path: "/1.0/backup/targets", deadline: "minutes", storesData: true },
  backupDisks: { method: "GET", path: "/1.0/backup/disks", deadline: "minutes" },
  addBackupDisk: { method: "POST", path: "/1.0/backup/disks", deadline: "minutes", storesData: true },
  createBackupKey: { method: "POST", path: "/1.0/backup/ssh-key", deadline: "minutes", storesData: true },
  removeBackupTarget: { method: "DELETE", path: "/1.0/backup/targets/{name}", deadline: "ceph" },
  removeBackupDisk: { method: "DELETE", path: "/1.0/backup/targets/{name}/disks/{disk}", deadline: "ceph" },
  setBackupPlan: { method: "PUT", path: "/1.0/backup/targets/{name}/plan", deadline: "ceph" },
  setBackupPassphrase: { method: "POST", path: "/1.0/backup/targets/{name}/passphrase", deadline: "ceph" },
  setBackupCredentials: {
    method: "POST",
    path: "/1.0/backup/targets/{name}/credentials",
    deadline: "minutes",
  },
  testBackupPassphrase: {
    method: "POST",
    path: "/1.0/backup/targets/{name}/passphrase-test",
    deadline: "ceph",
  },
  runBackup: { method: "POST", path: "/1.0/backup/targets/{name}/run" },
  verifyBackup: { method: "POST", path: "/1.0/backup/targets/{name}/verify" },
  forgetBackupSources: { method: "POST", path: "/1.0/backup/targets/{name}/forget" },
  backups: { method: "GET", path: "/1.0/backup/targets/{name}/backups", deadline: "minutes" },
  backupContents: { method: "GET", path: "/1.0/backup/targets/{name}/backups/{id}", deadline: "minutes" },
  backupFiles: { method: "GET", path: "/1.0/backup/targets/{name}/files", deadline: "minutes" },
  findFiles: { method: "POST", path: "/1.0/find" },
  restoreBackup: { method: "POST", path: "/1.0/backup/targets/{name}/restore" },
  restoreRepository: { method: "POST", path: "/1.0/backup/restore", deadline: "minutes", storesData: true },
};
