import type { Feature } from "../../node/feature.ts";
import { refusalOf } from "../../node/refusal.ts";
import { capacityOf } from "./capacity.ts";
import { poolEndpoints } from "./contract.ts";
import { copyConditions } from "./copy-conditions.ts";
import {
  checkPoolRemoval,
  checkReplicas,
  createPool,
  listPools,
  planReplicas,
  removePoolJob,
  setReplicasJob,
} from "./pools.ts";

/** Pools, and how many copies they keep. */
export const feature: Feature<typeof poolEndpoints> = {
  endpoints: poolEndpoints,
  jobs: [removePoolJob, setReplicasJob],
  conditions: ({ cluster }) => copyConditions(cluster?.cephView.sharing ?? []),
  handlers: {
    capacity: (_, { ceph, signal }) => capacityOf(ceph, signal),
    pools: (_, { cluster, signal }) => listPools(cluster, signal),
    createPool: (request, { cluster, signal }) => createPool(cluster, request, signal),
    removePool: async ({ pool, confirmed }, { cluster, signal, start }) =>
      start(removePoolJob, { pool, id: await checkPoolRemoval(cluster, pool, confirmed, signal) }),
    planReplicas: async (request, { cluster, signal }) => ({
      ...(await planReplicas(cluster, request, signal)),
      refused: await refusalOf(() => checkReplicas(cluster, request, signal)),
    }),
    setReplicas: async (request, { cluster, signal, start }) => {
      await checkReplicas(cluster, request, signal);
      return start(setReplicasJob, request);
    },
  },
};
