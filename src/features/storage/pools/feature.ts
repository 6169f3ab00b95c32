import { defaultClassOf, inClass } from "#ceph/plan/rule-names.ts";
import { stayingOsds } from "#control/crush/crush-facts.ts";
import { layoutPools } from "#control/crush/pool-layout.ts";
import { kinds } from "#control/decisions.ts";
import type { Condition } from "#health/condition.ts";
import type { Feature } from "#node/feature.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { refusalOf } from "#node/refusal.ts";
import { previewPoolClass, setPoolClassJob } from "./class-move.ts";
import { poolEndpoints } from "./contract.ts";
import { checkConversion, convertPoolsJob, previewConversion } from "./conversion.ts";
import { copyConditions } from "./copy-conditions.ts";
import { copiesExecutor } from "./copy-decisions.ts";
import { createFirstStorage } from "./first-disks.ts";
import { layoutConditions } from "./layout-conditions.ts";
import { layoutDepsOf, layoutExecutor } from "./layout-decisions.ts";
import { createPool, planPool } from "./new-pools.ts";
import { singleDiskConditions } from "./paired-shards.ts";
import { checkPoolRemoval, listPools, removePoolJob } from "./pools.ts";
import { checkReplicas, previewReplicas, setReplicasJob } from "./replicas.ts";
import { unusedDiskConditions } from "./unused-disks.ts";

function poolConditions({
  cephView,
  journal,
  document,
}: KnowsMembers & Pick<MemberContext, "cephView">): Condition[] {
  const { pools, rules, osds } = cephView.maps;
  const layout = layoutConditions({
    members: journal.members().size,
    osds: stayingOsds(inClass(osds, defaultClassOf(rules)), document.view().removals),
    pools: layoutPools(pools, rules),
  });
  // On two hosts, the layout's condition describes the same risk with a better remedy.
  const sharing = cephView.sharing.filter(
    ({ mendedBy, hosts }) => layout.length === 0 || mendedBy !== "hosts" || hosts > 2,
  );
  return [
    ...layout,
    ...copyConditions(sharing),
    ...unusedDiskConditions(cephView.maps),
    ...singleDiskConditions(cephView.maps),
  ];
}

/** Pools, and how many copies they keep. */
export const feature: Feature<typeof poolEndpoints> = {
  endpoints: poolEndpoints,
  jobs: [removePoolJob, setReplicasJob, convertPoolsJob, setPoolClassJob],
  conditions: ({ cluster }) => (cluster ? poolConditions(cluster) : []),
  // The failure domain's planner proposes these decisions, because they depend on the rules that it changes.
  decisions: (member, leader) => ({
    planners: {},
    executors: ({ callMs }, { ceph }) => ({
      [kinds.poolLayout]: layoutExecutor(ceph, leader),
      [kinds.poolCopies]: copiesExecutor(ceph, layoutDepsOf(member, leader), callMs),
    }),
  }),
  handlers: {
    pools: (_, { cluster, signal }) => listPools(cluster, signal),
    createPool: (request, { cluster, ceph, signal }) =>
      createFirstStorage(ceph, request, () => createPool(cluster, request, signal), signal),
    removePool: async ({ pool, confirmed, force }, { cluster, signal, start }) =>
      start(removePoolJob, {
        pool,
        ...(await checkPoolRemoval(cluster, pool, confirmed, signal, () => force)),
      }),
    planPoolClass: async (request, { cluster, signal }) =>
      (await previewPoolClass(cluster, request, { deadlineMs: 20_000, signal })).plan,
    setPoolClass: (request, { start }) => start(setPoolClassJob, request),
    planPool: (request, { cluster, signal }) => planPool(cluster, request, signal),
    planReplicas: async (request, { cluster, signal }) => {
      const preview = await previewReplicas(cluster, request, signal);
      return {
        ...preview.plan,
        refused: await refusalOf(async () => checkReplicas(preview, request.confirmed)),
      };
    },
    setReplicas: async (request, { cluster, signal, start }) => {
      checkReplicas(await previewReplicas(cluster, request, signal), request.confirmed);
      return start(setReplicasJob, request);
    },
    planConversion: async (request, { cluster, signal }) => {
      const preview = await previewConversion(cluster, request, signal);
      return {
        ...preview.plan,
        refused: await refusalOf(async () => checkConversion(preview, request.confirmed)),
      };
    },
    convertPools: async (request, { cluster, signal, start }) => {
      const preview = await previewConversion(cluster, request, signal);
      checkConversion(preview, request.confirmed);
      return start(convertPoolsJob, preview.plan);
    },
  },
};
