import type { Feature } from "#node/feature.ts";
import { hostUpdateEndpoints } from "./contract.ts";
import { interruptedRebootReconciler, readHostState, startDownload } from "./host-task.ts";
import { pendingRebootFact, pendingRebootReconciler, rebootConditions } from "./reboot-needed.ts";
import { StayAwake } from "./stay-awake.ts";
import { taskReconciler } from "./trial-report.ts";
import { waitingUpdatesConditions, waitingUpdatesFact, waitingUpdatesReconciler } from "./waiting-updates.ts";

/** Installs packages on this host and reboots it, when the cluster has decided that it is this host's turn. */
export const feature: Feature<typeof hostUpdateEndpoints> = {
  endpoints: hostUpdateEndpoints,
  keptFacts: [pendingRebootFact, waitingUpdatesFact],
  resident: StayAwake,
  reconcilers: (member) => [
    taskReconciler(member),
    interruptedRebootReconciler(member),
    pendingRebootReconciler(member),
    waitingUpdatesReconciler(member),
  ],
  conditions: (node) =>
    node.cluster === null
      ? []
      : [
          ...rebootConditions(node.cluster, node.now()),
          ...waitingUpdatesConditions(node.cluster, node.now()),
          ...node.resident(StayAwake).conditions(),
        ],
  handlers: {
    hostState: (_, { daemon }) => readHostState(daemon.settings),
    downloadSystemUpdates: async ({ turn }, { cluster }) => {
      await startDownload(cluster, turn);
      return {};
    },
  },
};
