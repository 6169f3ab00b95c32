import type { Routes } from "#api/route.ts";
import type { alertEndpoints } from "./contract.ts";

export const routes: Routes<typeof alertEndpoints> = {
  alertChannels: { method: "GET", path: "/1.0/alerts/channels" },
  addAlertChannel: { method: "POST", path: "/1.0/alerts/channels", deadline: "ceph", storesData: true },
  removeAlertChannel: { method: "DELETE", path: "/1.0/alerts/channels/{name}" },
  testAlertChannels: { method: "POST", path: "/1.0/alerts/test", deadline: "ceph" },
  silenceAlerts: { method: "PUT", path: "/1.0/alerts/silence" },
  exchangeAlertState: { method: "POST", path: "/1.0/alerts/exchange" },
  storeAlertDestination: { method: "POST", path: "/1.0/alerts/destinations" },
};
