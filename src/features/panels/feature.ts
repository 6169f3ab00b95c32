import type { Feature } from "../../node/feature.ts";
import { panelEndpoints } from "./contract.ts";
import { disablePanel, enableDashboard, enablePrometheus, panelReport } from "./panels.ts";

/** What Ceph's managers show: the dashboard, and figures for Prometheus. */
export const feature: Feature<typeof panelEndpoints> = {
  endpoints: panelEndpoints,
  handlers: {
    dashboard: (_, { cluster, signal }) => panelReport(cluster, "dashboard", signal),
    enableDashboard,
    disableDashboard: (_, call) => disablePanel("dashboard", call),
    prometheus: (_, { cluster, signal }) => panelReport(cluster, "prometheus", signal),
    enablePrometheus,
    disablePrometheus: (_, call) => disablePanel("prometheus", call),
  },
};
