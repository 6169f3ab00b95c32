import { httpModules } from "../../../ceph/plan/http-modules.ts";
import type { Feature } from "../../../node/feature.ts";
import { moduleEndpoints } from "./contract.ts";
import { reconcileDashboardCertificate } from "./dashboard-certificate.ts";
import { reconcileListenAddress } from "./listen-address.ts";
import { moduleEntry } from "./module-entry.ts";
import { disableModule, enableDashboard, enablePrometheus, moduleReport } from "./modules.ts";

/** What Ceph's managers show: the dashboard, and figures for Prometheus. */
export const feature: Feature<typeof moduleEndpoints> = {
  endpoints: moduleEndpoints,
  entries: httpModules.map(moduleEntry),
  reconcilers: (member) => [...reconcileListenAddress(member), ...reconcileDashboardCertificate(member)],
  handlers: {
    dashboard: (_, call) => moduleReport("dashboard", call),
    enableDashboard,
    disableDashboard: (_, call) => disableModule("dashboard", call),
    prometheus: (_, call) => moduleReport("prometheus", call),
    enablePrometheus,
    disablePrometheus: (_, call) => disableModule("prometheus", call),
  },
};
