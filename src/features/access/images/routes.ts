import type { Routes } from "#api/route.ts";
import type { imageEndpoints } from "./contract.ts";

export const routes: Routes<typeof imageEndpoints> = {
  images: { method: "GET", path: "/1.0/images", deadline: "ceph" },
  growImage: { method: "PUT", path: "/1.0/images/size", deadline: "minutes" },
  planImageRemoval: { method: "GET", path: "/1.0/images/removal", deadline: "ceph" },
  removeImage: { method: "DELETE", path: "/1.0/images", deadline: "ceph" },
};
