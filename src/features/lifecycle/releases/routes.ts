import type { Routes } from "#api/route.ts";
import type { releaseEndpoints } from "./contract.ts";

export const routes: Routes<typeof releaseEndpoints> = {
  updateOffer: { method: "GET", path: "/1.0/update/offer" },
  checkForUpdate: { method: "POST", path: "/1.0/update/check" },
  setUpdatePolicy: { method: "PUT", path: "/1.0/update/policy" },
  setUpdateSource: { method: "PUT", path: "/1.0/update/source" },
  offerPackage: { method: "POST", path: "/1.0/update/offer-package" },
  readUpdateChannel: { method: "POST", path: "/1.0/update/read-channel", deadline: "minutes" },
  fetchUpdatePackage: { method: "POST", path: "/1.0/update/fetch" },
  updateFiles: { method: "GET", path: "/1.0/update/files" },
  updateFileChunk: { method: "GET", path: "/1.0/update/files/{name}", deadline: "ceph" },
};
