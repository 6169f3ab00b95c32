import type { Routes } from "#api/route.ts";
import type { meshEndpoints } from "./contract.ts";

export const routes: Routes<typeof meshEndpoints> = {
  mesh: { method: "GET", path: "/1.0/mesh" },
  staticPeers: { method: "GET", path: "/1.0/mesh/peers" },
  addStaticPeer: { method: "POST", path: "/1.0/mesh/peers" },
  removeStaticPeer: { method: "DELETE", path: "/1.0/mesh/peers" },
  approve: { method: "POST", path: "/1.0/mesh/approve" },
  deny: { method: "POST", path: "/1.0/mesh/deny" },
  admission: { method: "GET", path: "/1.0/mesh/admission" },
  setAdmission: { method: "PUT", path: "/1.0/mesh/admission" },
  founding: { method: "GET", path: "/1.0/mesh/founding" },
  endFounding: { method: "DELETE", path: "/1.0/mesh/founding", deadline: "ceph" },
  settleFounding: { method: "POST", path: "/1.0/mesh/founding/settle", deadline: "ceph" },
  fingerprint: { method: "GET", path: "/1.0/mesh/fingerprint" },
  join: { method: "POST", path: "/1.0/mesh/join" },
  release: { method: "POST", path: "/1.0/mesh/release" },
  settings: { method: "GET", path: "/1.0/settings" },
  setting: { method: "GET", path: "/1.0/settings/{key}" },
  setSetting: { method: "PUT", path: "/1.0/settings/{key}", deadline: "ceph" },
  resetSetting: { method: "DELETE", path: "/1.0/settings/{key}", deadline: "ceph" },
};
