import { unlessGuest } from "#control/monitors/origin.ts";
import { layoutDepsOf } from "#features/storage/pools/layout-decisions.ts";
import type { Feature } from "#node/feature.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { failureDomainEndpoints } from "./contract.ts";
import { crushExecutors } from "./executors.ts";
import { listZones, planDomainJob, setDomainJob, setZoneJob } from "./failure-domain.ts";
import { crushOptions, crushPlanner } from "./planner.ts";

/** Where hosts lie, and over what copies are spread. */
export const feature: Feature<typeof failureDomainEndpoints> = {
  endpoints: failureDomainEndpoints,
  jobs: [planDomainJob, setDomainJob, setZoneJob],
  decisions: (member, leader) => ({
    planners: {
      crush: unlessGuest(leader, crushPlanner(crushOptions, leader, layoutDepsOf(member, leader))),
    },
    executors: ({ callMs, removals }, { ceph }) =>
      crushExecutors({ ceph, callMs, removals, estimate: leader.estimate }),
  }),
  handlers: {
    planFailureDomain: (request, { start }) => start(planDomainJob, request),
    setFailureDomain: (request, { start }) => start(setDomainJob, request),
    zones: (_, { cluster, signal }) => listZones(cluster, signal),
    setZone: (request, { cluster, start }) => {
      // An unknown name is refused before a job begins.
      resolveNode(request.node, namedMembers(cluster));
      return start(setZoneJob, request);
    },
  },
};
