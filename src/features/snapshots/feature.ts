import type { Feature } from "../../node/feature.ts";
import { unawareMembers } from "../../node/services/known-kinds.ts";
import { smbKind } from "../smb/kind.ts";
import { restoreConditions, scheduleConditions } from "./conditions.ts";
import { snapshotEndpoints } from "./contract.ts";
import { removePolicy, setPolicy } from "./policies.ts";
import { restoreJob } from "./restore-job.ts";
import { planRestore } from "./restore-plan.ts";
import { writableBytes } from "./restore-space.ts";
import { Scheduler } from "./scheduler.ts";
import { createSnapshot, listFiles, listSnapshots, removeSnapshot } from "./snapshots.ts";
import { policiesOf, policyRow } from "./stored-policies.ts";
import { parseTarget, targetText } from "./target.ts";

/** Snapshots of shares, file systems and images: on a schedule or by hand, and restoring from them. */
export const feature: Feature<typeof snapshotEndpoints> = {
  endpoints: snapshotEndpoints,
  jobs: [restoreJob],
  upkeep: (member) => {
    const scheduler = new Scheduler(member);
    return [
      {
        follows: ["document"],
        trouble: "could not run the snapshot policies",
        run: (signal) => scheduler.run(signal),
      },
    ];
  },
  conditions: ({ cluster }, { lease }) => {
    if (cluster === null) return [];
    const { services, nodes } = cluster.document.view();
    // Snapshot policies and SMB were introduced by the same version.
    const older = unawareMembers(cluster, smbKind).find(
      ({ id }) => id === lease.holder && nodes[id] !== undefined,
    );
    return [...scheduleConditions(services, older?.name), ...restoreConditions(cluster)];
  },
  handlers: {
    snapshots: ({ target }, { cluster, signal }) => listSnapshots(cluster, parseTarget(target), signal),
    snapshotFiles: ({ target, ...item }, { cluster, signal }) =>
      listFiles(cluster, parseTarget(target), item, signal),
    createSnapshot: ({ target, name }, { cluster, signal }) =>
      createSnapshot(cluster, parseTarget(target), name, signal),
    removeSnapshot: async ({ target, ...removal }, { cluster, signal }) => {
      await removeSnapshot(cluster, parseTarget(target), removal, signal);
      return { name: removal.name };
    },
    restoreSnapshot: async (request, { daemon, cluster, signal, join }) =>
      join(restoreJob, await planRestore(cluster, request, await writableBytes(daemon, signal), signal)),
    snapshotPolicies: (_, { cluster }) => {
      const { services } = cluster.document.view();
      return policiesOf(services).flatMap((policy) => policyRow(services, policy) ?? []);
    },
    setSnapshotPolicy: ({ target, ...request }, { cluster, signal }) =>
      setPolicy(cluster, parseTarget(target), request, signal),
    removeSnapshotPolicy: (request, { cluster }) => {
      const target = parseTarget(request.target);
      removePolicy(cluster, target);
      return { target: targetText(target) };
    },
  },
};
