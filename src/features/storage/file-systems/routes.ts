import type { Routes } from "#api/route.ts";
import type { fileSystemEndpoints } from "./contract.ts";

export const routes: Routes<typeof fileSystemEndpoints> = {
  fileSystems: { method: "GET", path: "/1.0/file-systems", deadline: "ceph" },
  createFileSystem: { method: "POST", path: "/1.0/file-systems", deadline: "minutes", storesData: true },
  removeFileSystem: { method: "DELETE", path: "/1.0/file-systems/{name}", deadline: "minutes" },
  createFolder: { method: "POST", path: "/1.0/file-systems/{name}/folders", deadline: "minutes" },
};
