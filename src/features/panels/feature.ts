import type { Feature } from "../../node/feature.ts";
import { panelEndpoints } from "./contract.ts";
import { disablePanel, enableDashboard, enablePrometheus, panelReport } from "./panels.ts";

/** What Ceph's managers show: the dashboard, and figures for Prometheus. */
export const feature: Feature<typeof panelEndpoints> = {
  endpoints: panelEndpoints,
  handlers: {
    dashboard: (_, { cluster, signal }) => panelReport(cluster, "dashboard", signal),
    enableDashboard: (request, { daemon, signal }) => enableDashboard(daemon, request, signal),
    disableDashboard: (_, { daemon, signal }) => disablePanel(daemon, "dashboard", signal),
    prometheus: (_, { cluster, signal }) => panelReport(cluster, "prometheus", signal),
    enablePrometheus: (request, { daemon, signal }) => enablePrometheus(daemon, request, signal),
    disablePrometheus: (_, { daemon, signal }) => disablePanel(daemon, "prometheus", signal),
  },
};
