import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import type { Feature } from "#node/feature.ts";
import { clusterState, placedReport } from "#node/services/placed-report.ts";
import { serviceJob } from "#node/services/service-job.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import { nfsEndpoints } from "./contract.ts";
import { assertNfsPackages } from "./following.ts";
import { nfsKind } from "./kind.ts";
import {
  configureNfsGateways,
  createExport,
  disableNfsGateways,
  exportConditions,
  listExports,
  refuseExported,
  removeExport,
} from "./nfs.ts";
import { nfsReconcilers } from "./reconcilers.ts";
import { shareFilesEntry } from "./share-overlap.ts";
import { exportEntry } from "./stored-exports.ts";

const exportMissing = defineCondition<{ name: string; missing: readonly string[] }>({
  code: "NFS_EXPORT_MISSING",
  severity: "warning",
  problem: ({ name, missing }) =>
    say`the NFS gateway on ${name} could not mount ${missing.join(", ")} and keeps retrying`,
  advice: say`check that the directory exists, and is not a symbolic link. To see the directory of each export, ${run("listExports")}`,
});

/** Gateways that run without some of their exports. */
function missingConditions(
  members: readonly Pick<MemberStatus, "id" | "name" | "presence">[],
  nodes: Readonly<Record<string, Pick<NodeFacts, "missingExports">>>,
): Condition[] {
  return members.flatMap(({ id, name, presence }) => {
    const missing = nodes[id]?.missingExports ?? [];
    if (presence !== "alive" || missing.length === 0) return [];
    return exportMissing.raise({ name, missing });
  });
}

/** The NFS gateways and their exports. */
export const feature: Feature<typeof nfsEndpoints> = {
  endpoints: nfsEndpoints,
  entries: [exportEntry, shareFilesEntry],
  services: [nfsKind],
  conditions: ({ cluster }, { members }) =>
    cluster === null
      ? []
      : [
          ...exportConditions(clusterState(cluster)),
          ...missingConditions(members, cluster.document.view().nodes),
        ],
  reconcilers: nfsReconcilers,
  guards: { removeFileSystem: ({ name }, { cluster }) => refuseExported(cluster, name) },
  handlers: {
    nfs: (_, { cluster }) => placedReport(cluster, nfsKind),
    enableNfs: async (request, { cluster, daemon, signal, start }) => {
      await assertNfsPackages(cluster, request, signal);
      return start(serviceJob, configureNfsGateways(daemon, request));
    },
    disableNfs: (request, { daemon, start }) => start(serviceJob, disableNfsGateways(daemon, request)),
    exports: (_, { cluster }) => listExports(clusterState(cluster)),
    createExport: (request, { cluster, signal }) => createExport(cluster, request, signal),
    removeExport: ({ pseudo_path }, { cluster }) => removeExport(cluster, pseudo_path),
  },
};
