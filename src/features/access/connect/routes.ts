import type { Routes } from "#api/route.ts";
import type { connectEndpoints } from "./contract.ts";

export const routes: Routes<typeof connectEndpoints> = {
  connectedClients: { method: "GET", path: "/1.0/clients" },
  connectClient: { method: "POST", path: "/1.0/clients", deadline: "minutes", storesData: true },
  disconnectClient: { method: "DELETE", path: "/1.0/clients/{name}", deadline: "ceph" },
};
