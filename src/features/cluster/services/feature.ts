import { daemonExecutors } from "#control/services/executors.ts";
import { daemonRemovedBy } from "#control/services/placed-daemons.ts";
import type { Feature } from "#node/feature.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import {
  configureCounted,
  countedReport,
  disableCounted,
  monitorIps,
} from "#node/services/counted-services.ts";
import { serviceJob } from "#node/services/service-job.ts";
import { awaitRemovals } from "./answers.ts";
import { serviceEndpoints } from "./contract.ts";
import { prepareMove } from "./move-preparation.ts";
import { leaveVirtualIp } from "./planned-moves.ts";
import { servicePlanners } from "./planners.ts";
import { probeConditions, probeNow, probeServices } from "./probes.ts";
import { fullDiskConditions, watchFreeSpace } from "./system-disk/free-space.ts";
import { slowDiskConditions } from "./system-disk/slow-conditions.ts";
import { SystemDiskWatch } from "./system-disk/watch.ts";

/** Stops the daemons that decisions have removed from this node. Each kind has its own task, because one may take a minute. */
const removeDaemons: ReconcilerFactory = (member) =>
  member.deps.cephNode.daemons.all().map(({ kind: { type }, daemon }) => ({
    triggers: ["journal"],
    failureMessage: `could not clean up the removed ${type} service yet`,
    run: async () => {
      const decision = daemonRemovedBy(member.journal.entries(), type, member.handle);
      if (decision === null || !(await daemon.remove(decision))) return;
      member.deps.log.info({ service: type }, "a service was removed from this node");
      member.reconcilers.publishFacts();
    },
  }));

/** Places the services that other features register, and pins monitors, managers and metadata servers to members. */
export const feature: Feature<typeof serviceEndpoints> = {
  endpoints: serviceEndpoints,
  jobs: [serviceJob],
  awaitRestarts: awaitRemovals,
  resident: SystemDiskWatch,
  reconcilers: (member) => [
    ...removeDaemons(member),
    ...probeServices(member),
    ...watchFreeSpace(member),
    ...leaveVirtualIp(member),
  ],
  conditions: ({ kinds, cluster }, { members }) => [
    ...probeConditions(kinds.services, members, cluster?.document.view().nodes ?? {}),
    ...slowDiskConditions(members),
    ...fullDiskConditions(members, cluster?.fullDisks),
  ],
  decisions: (member, leader) => ({
    planners: servicePlanners(member, leader),
    executors: daemonExecutors(leader.kinds),
  }),
  handlers: {
    probeService: ({ service }, { cluster, signal }) => probeNow(cluster, service, signal),
    prepareMove: async (_, { cluster, signal }) => {
      await prepareMove(cluster, signal);
      return {};
    },
    counted: ({ daemon: type }, { cluster }) => ({
      ...countedReport(cluster, type),
      ...(type === "mon" ? { addresses: monitorIps(cluster) } : {}),
    }),
    enableCounted: ({ daemon: type, targets }, { cluster, start }) =>
      start(serviceJob, configureCounted(cluster, type, targets)),
    disableCounted: ({ daemon: type, targets }, { cluster, start }) =>
      start(serviceJob, disableCounted(cluster, type, targets)),
  },
};
