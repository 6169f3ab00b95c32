import type { Routes } from "#api/route.ts";
import type { benchEndpoints } from "./contract.ts";

export const routes: Routes<typeof benchEndpoints> = {
  bench: { method: "POST", path: "/1.0/bench" },
  benchDisk: { method: "POST", path: "/1.0/bench/disk", deadline: "ceph" },
  benchLink: { method: "POST", path: "/1.0/bench/link", deadline: "ceph" },
  benchListen: { method: "POST", path: "/1.0/bench/listen" },
};
