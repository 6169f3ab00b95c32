import { rm } from "node:fs/promises";
import { writeIfChanged } from "#ceph/config/write-conf.ts";
import { publicOnlyMarker } from "#ceph/daemons/mgr-python.ts";
import { httpModulePorts, httpModules } from "#ceph/plan/http-modules.ts";
import { hasSecureDefaults } from "#control/monitors/origin.ts";
import { run, say } from "#health/text.ts";
import type { Feature } from "#node/feature.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { moduleEndpoints } from "./contract.ts";
import { reconcileDashboardCertificate } from "./dashboard-certificate.ts";
import { lengthenTickAtRest, restoreTickOfLostMember } from "./manager-tick.ts";
import { moduleEntry } from "./module-entry.ts";
import { disableModule, enableDashboard, enablePrometheus, moduleReport } from "./modules.ts";

const explanation =
  "While this file exists, the dashboard and Prometheus listen on this host's public address by default.\n";

/**
 * Restricts the dashboard and Prometheus of a new cluster to the public network. Enabling either module reloads every
 * manager, which then finds the marker. In older clusters, somebody may rely on the other addresses.
 */
const reconcileListenAddress: ReconcilerFactory = ({ journal, deps: { cephNode } }) => [
  {
    triggers: ["journal"],
    failureMessage: "could not restrict the dashboard and Prometheus to the public network",
    run: async () => {
      if (cephNode.access === null || journal.entries().length === 0) return;
      const marker = publicOnlyMarker(cephNode.deps.paths);
      if (hasSecureDefaults(journal.entries())) await writeIfChanged(marker, explanation, 0o644);
      else await rm(marker, { force: true });
    },
  },
];

/** What Ceph's managers show: the dashboard, and figures for Prometheus. */
export const feature: Feature<typeof moduleEndpoints> = {
  endpoints: moduleEndpoints,
  entries: httpModules.map(moduleEntry),
  reconcilers: (member) => [
    ...reconcileListenAddress(member),
    ...reconcileDashboardCertificate(member),
    lengthenTickAtRest(member),
    restoreTickOfLostMember(member),
  ],
  monitorRecords: (services) =>
    Object.keys(httpModulePorts(services)).map((name) => ({
      name,
      title: say`Ceph's module ${name}`,
      advice: say`to enable it again, ${run("enableDaemon", { name })}`,
    })),
  handlers: {
    dashboard: (_, call) => moduleReport("dashboard", call),
    enableDashboard,
    disableDashboard: (_, call) => disableModule("dashboard", call),
    prometheus: (_, call) => moduleReport("prometheus", call),
    enablePrometheus,
    disablePrometheus: (_, call) => disableModule("prometheus", call),
  },
};
