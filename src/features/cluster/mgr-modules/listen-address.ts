import { rm } from "node:fs/promises";
import { writeIfChanged } from "../../../ceph/config/write-conf.ts";
import { publicOnlyMarker } from "../../../ceph/daemons/mgr-python.ts";
import { hasSecureDefaults } from "../../../control/monitors/origin.ts";
import type { ReconcilerFactory } from "../../../node/member/reconciler.ts";

const explanation =
  "While this file exists, the dashboard and Prometheus listen on this host's public address by default.\n";

/**
 * Restricts the dashboard and Prometheus of a new cluster to the public network. Enabling either module reloads every
 * manager, which then finds the marker. In older clusters, somebody may rely on the other addresses.
 */
export const reconcileListenAddress: ReconcilerFactory = ({ journal, deps: { cephNode } }) => [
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
