import { cephDeferred, deferredText, isDeferred } from "#control/monitors/origin.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Call } from "#node/call.ts";
import type { Feature } from "#node/feature.ts";
import { bootstrapCephJob, checkCephBootstrap } from "./bootstrap-ceph.ts";
import { placementEndpoints } from "./contract.ts";
import { applyPolicy, placementEntry, placementJob, placementStatus, requireStorageRole } from "./policy.ts";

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
    capabilities: () => ({
      supported: ["deferred-ceph-bootstrap", "ceph-only-bootstrap", "declarative-placement"],
    }),
    bootstrapCeph: (request, { daemon, start }) => {
      checkCephBootstrap(daemon, request);
      return start(bootstrapCephJob, request);
    },
    placement: (_, { cluster }) => placementStatus(cluster),
    setPlacement: (policy, { cluster, start }) =>
      start(placementJob, { waits: applyPolicy(cluster, policy) }),
    clearPlacement: (_, { cluster }) => {
      placementEntry.remove(cluster.document);
      return placementStatus(cluster);
    },
  },
};
