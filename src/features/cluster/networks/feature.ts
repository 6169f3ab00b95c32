import { kinds } from "#control/decisions.ts";
import { networksExecutor } from "#control/monitors/networks.ts";
import { unlessGuest } from "#control/monitors/origin.ts";
import type { Call } from "#node/call.ts";
import type { Feature } from "#node/feature.ts";
import { refuseIfHostLocal } from "#node/network/host-local.ts";
import { addressChangeReconciler } from "./address-change-reconciler.ts";
import { AddressWatch } from "./address-watch.ts";
import { checkNetworksChange, networksJob, showNetworks } from "./ceph-networks.ts";
import { networkConditions } from "./conditions.ts";
import { networkEndpoints } from "./contract.ts";
import { moveKey, networksPlanner, specKey } from "./planner.ts";
import { clusterNetworkReconciler } from "./publish-cluster-network.ts";

function refuseNewNodes(_: unknown, { daemon }: Call): void {
  refuseIfHostLocal(daemon.cluster, "no other node can join it");
}

/** Ceph's networks. */
export const feature: Feature<typeof networkEndpoints> = {
  endpoints: networkEndpoints,
  operationSettings: [specKey, moveKey],
  jobs: [networksJob],
  resident: AddressWatch,
  conditions: (node, mesh) => [...networkConditions(node, mesh), ...node.resident(AddressWatch).conditions()],
  reconcilers: (member) => [...addressChangeReconciler(member), ...clusterNetworkReconciler(member)],
  decisions: (member) => ({
    planners: { networks: unlessGuest(member.journal, networksPlanner(member)) },
    executors: (deps) => ({ [kinds.networks]: networksExecutor(deps) }),
  }),
  guards: {
    issueToken: refuseNewNodes,
    inviteMachine: refuseNewNodes,
    approve: refuseNewNodes,
    addStaticPeer: refuseNewNodes,
  },
  handlers: {
    networks: (_, { cluster }) => ({
      ...showNetworks(cluster),
      appliedMove: cluster.deps.cephNode.appliedMove,
    }),
    changeNetworks: (request, { cluster, start }) => {
      checkNetworksChange(cluster, request);
      return start(networksJob, request);
    },
  },
};
