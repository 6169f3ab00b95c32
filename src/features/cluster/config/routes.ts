import type { Routes } from "#api/route.ts";
import type { configEndpoints } from "./contract.ts";

export const routes: Routes<typeof configEndpoints> = {
  config: { method: "GET", path: "/1.0/configs", deadline: "ceph" },
  configOption: { method: "GET", path: "/1.0/configs/{key}", deadline: "ceph" },
  changeConfig: { method: "PUT", path: "/1.0/configs", deadline: "ceph" },
  resetConfig: { method: "DELETE", path: "/1.0/configs", deadline: "ceph" },
  networkEncryption: { method: "GET", path: "/1.0/cluster/encryption", deadline: "ceph" },
  setNetworkEncryption: { method: "PUT", path: "/1.0/cluster/encryption", deadline: "ceph" },
  clientConfig: { method: "GET", path: "/1.0/client/configs" },
  setClientConfig: { method: "PUT", path: "/1.0/client/configs/{key}", deadline: "ceph" },
  resetClientConfig: { method: "DELETE", path: "/1.0/client/configs/{key}", deadline: "ceph" },
  rekeyClient: { method: "POST", path: "/1.0/client/keys/{client}", deadline: "ceph" },
  keepOlderKey: { method: "PUT", path: "/1.0/client/older-keys/{client}", deadline: "ceph" },
  createKernelKey: {
    method: "PUT",
    path: "/1.0/client/kernel-keys/{use}",
    deadline: "minutes",
    storesData: true,
  },
  removeKernelKey: { method: "DELETE", path: "/1.0/client/kernel-keys/{use}", deadline: "ceph" },
  localClients: { method: "GET", path: "/1.0/client/sessions", deadline: "ceph" },
};
