import { panels } from "../../../ceph/plan/http-modules.ts";
import type { Feature } from "../../../node/feature.ts";
import { panelEndpoints } from "./contract.ts";
import { reconcileListenAddress } from "./listen-address.ts";
import { panelEntry } from "./module-entry.ts";
import { disablePanel, enableDashboard, enablePrometheus, panelReport } from "./modules.ts";

/** What Ceph's managers show: the dashboard, and figures for Prometheus. */
export const feature: Feature<typeof panelEndpoints> = {
  endpoints: panelEndpoints,
  entries: panels.map(panelEntry),
  upkeep: reconcileListenAddress,
  handlers: {
    dashboard: (_, call) => panelReport("dashboard", call),
    enableDashboard,
    disableDashboard: (_, call) => disablePanel("dashboard", call),
    prometheus: (_, call) => panelReport("prometheus", call),
    enablePrometheus,
    disablePrometheus: (_, call) => disablePanel("prometheus", call),
  },
};
