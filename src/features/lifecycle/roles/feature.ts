import { cephDeferred, deferredText, isDeferred } from "#control/monitors/origin.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Call } from "#node/call.ts";
import type { Feature } from "#node/feature.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import { formatFor } from "#version/formats.ts";
import { checkPolicy, placementJob, refuseConcurrentPolicy } from "./apply-policy.ts";
import { bootstrapCephJob, checkCephBootstrap } from "./bootstrap-ceph.ts";
import { placementEndpoints } from "./contract.ts";
import { placementEntry, placementStatus, requireStorageRole } from "./policy.ts";

function requireCeph(_request: unknown, { cluster }: Call): void {
  if (isDeferred(cluster.journal.entries())) throw new MicrocephError("NOT_READY", deferredText);
}

/** For an orchestrator such as the Juju charm: members first, Ceph later, and each member's roles in one document. */
export const feature: Feature<typeof placementEndpoints> = {
  endpoints: placementEndpoints,
  entries: [placementEntry],
  jobs: [bootstrapCephJob, placementJob],
  conditions: ({ cluster }) => (isDeferred(cluster?.journal.entries() ?? []) ? [cephDeferred] : []),
  guards: {
    addDisks: (request, call) => {
      requireCeph(request, call);
      requireStorageRole(call.cluster);
    },
    enableCounted: requireCeph,
    enableGateway: requireCeph,
    enableIngress: requireCeph,
    enableMirror: requireCeph,
    enableFileMirror: requireCeph,
    enableNfs: requireCeph,
    enableSmb: requireCeph,
  },
  handlers: {
    capabilities: (_, { daemon: { cluster } }) => {
      const isHeldBack = cluster !== null && formatOf(cluster) < formatFor.memberGateways;
      const gateways = isHeldBack ? [] : ["placement-rgw", "rgw-bind-address"];
      return {
        supported: ["deferred-ceph-bootstrap", "ceph-only-bootstrap", "declarative-placement", ...gateways],
      };
    },
    bootstrapCeph: (request, { daemon, start }) => {
      checkCephBootstrap(daemon, request);
      return start(bootstrapCephJob, request);
    },
    placement: (_, { cluster }) => placementStatus(cluster),
    setPlacement: async (request, { daemon, signal, start }) =>
      start(placementJob, await checkPolicy(daemon, request, signal)),
    clearPlacement: async (_, { cluster, signal }) => {
      await refuseConcurrentPolicy(cluster, null, signal);
      placementEntry.remove(cluster.document);
      return placementStatus(cluster);
    },
  },
};
