import type { Feature } from "../../../node/feature.ts";
import { hostUpdateEndpoints } from "./contract.ts";
import { interruptedRebootReconciler, readHostState } from "./host-task.ts";
import { pendingRebootFact, pendingRebootReconciler, rebootConditions } from "./reboot-needed.ts";
import { taskReconciler } from "./trial-report.ts";

/** Installs packages on this host and reboots it, when the cluster has decided that it is this host's turn. */
export const feature: Feature<typeof hostUpdateEndpoints> = {
  endpoints: hostUpdateEndpoints,
  keptFacts: [pendingRebootFact],
  reconcilers: (member) => [
    taskReconciler(member),
    interruptedRebootReconciler(member),
    pendingRebootReconciler(member),
  ],
  conditions: (node) => (node.cluster === null ? [] : rebootConditions(node.cluster, node.now())),
  handlers: {
    hostState: (_, { daemon }) => readHostState(daemon.settings),
  },
};
