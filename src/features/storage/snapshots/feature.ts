import { massChangeEntry, provisionalHoldEntry } from "#features/storage/share-volumes/change-holds.ts";
import type { Feature } from "#node/feature.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { restoreConditions, scheduleConditions, slowdownConditions } from "./conditions.ts";
import { snapshotEndpoints } from "./contract.ts";
import { holdEntry } from "./holds.ts";
import { lossEntry } from "./lost-data.ts";
import { checkForMassChange } from "./mass-changes/change-check.ts";
import { massChangeConditions } from "./mass-changes/conditions.ts";
import { releaseHolds } from "./mass-changes/holding.ts";
import { checkUnchangedShares } from "./mass-changes/unchanged-shares.ts";
import { purgeJob } from "./purge-job.ts";
import { planPurge, refuseOverfullOsd, refuseUnconfirmedPurge } from "./purge-plan.ts";
import { restoreJob } from "./restoring/restore-job.ts";
import { planRestore } from "./restoring/restore-plan.ts";
import { writableBytes } from "./restoring/restore-space.ts";
import { endPoliciesOn, removePolicy, setPolicy } from "./scheduling/policies.ts";
import { savedPolicies } from "./scheduling/saved-policies.ts";
import { Scheduler } from "./scheduling/scheduler.ts";
import { outageEntry } from "./scheduling/stored-outage.ts";
import {
  futureEntry,
  policiesOf,
  policyEntry,
  policyRow,
  problemEntry,
  targetNamed,
} from "./scheduling/stored-policies.ts";
import { recordOf } from "./share-targets.ts";
import { createSnapshot, listFiles, listSnapshots, removeSnapshot } from "./snapshots.ts";
import { spaceDelayOf } from "./source-pools.ts";
import { type Target, targetText } from "./target.ts";

function targetIn({ document }: ReadsDocument, text: string): Target {
  return targetNamed(document.view().services, text);
}

/** Snapshots of shares, file systems and images: on a schedule or by hand, and restoring from them. */
export const feature: Feature<typeof snapshotEndpoints> = {
  endpoints: snapshotEndpoints,
  entries: [
    lossEntry,
    policyEntry,
    problemEntry,
    outageEntry,
    holdEntry,
    futureEntry,
    massChangeEntry,
    provisionalHoldEntry,
  ],
  jobs: [restoreJob, purgeJob],
  onStorageRemoved: endPoliciesOn,
  savedSettings: (saved, node, signal) => savedPolicies(saved, runtimeOf(node), signal),
  reconcilers: (member) => {
    const scheduler = new Scheduler(
      member,
      (id, signal) => checkForMassChange(member, id, signal),
      (ids, signal) => checkUnchangedShares(member, ids, signal),
    );
    return [
      {
        triggers: ["document"],
        failureMessage: "could not run the snapshot policies",
        run: (signal) => scheduler.run(signal),
      },
      {
        triggers: [],
        failureMessage: "could not check whether missing copies keep Ceph from freeing snapshots",
        run: (signal) => scheduler.watchOutages(member.deps.cephNode.commands, signal),
      },
    ];
  },
  conditions: ({ cluster }) => {
    if (cluster === null) return [];
    const { services } = cluster.document.view();
    return [
      ...scheduleConditions(services),
      ...slowdownConditions(services),
      ...restoreConditions(cluster),
      ...massChangeConditions(services),
    ];
  },
  handlers: {
    snapshots: ({ target }, { ceph, cluster, signal }) =>
      listSnapshots(cluster, ceph, targetIn(cluster, target), signal),
    snapshotFiles: ({ target, ...item }, { cluster, signal }) =>
      listFiles(cluster, targetIn(cluster, target), item, signal),
    createSnapshot: ({ target, name }, { cluster, signal }) =>
      createSnapshot(cluster, targetIn(cluster, target), name, signal),
    removeSnapshot: async ({ target, ...removal }, { ceph, cluster, signal }) => {
      const source = await removeSnapshot(cluster, targetIn(cluster, target), removal, signal);
      // The snapshot is removed, so a failed check must not fail the request.
      const delay = await spaceDelayOf(cluster, ceph, [source], signal).catch(() => ({
        waits_for_copies: true,
      }));
      return { name: removal.name, ...delay };
    },
    releaseHolds: (request, { cluster }) => {
      const target = targetIn(cluster, request.target);
      releaseHolds(cluster, target, request.confirmed, request.removed);
      return { target: targetText(target) };
    },
    planSnapshotPurge: (_, { ceph, cluster, signal }) => planPurge(cluster, ceph, [], signal),
    purgeSnapshots: async ({ targets, confirmed }, { ceph, cluster, signal, start }) => {
      await refuseOverfullOsd(cluster, ceph, signal);
      const named = targets.map((text) => targetIn(cluster, text));
      const plan = await planPurge(cluster, ceph, named, signal);
      // Without targets, the plan can have grown since the owner saw it.
      if (!confirmed || targets.length === 0) refuseUnconfirmedPurge(plan);
      return start(purgeJob, { ...plan, targets: named.map(recordOf), confirmedAt: cluster.deps.now() });
    },
    restoreSnapshot: async (request, { daemon, cluster, signal, join }) => {
      const jobs = daemon.jobs.list().filter(({ kind }) => kind === restoreJob.kind);
      const writable = await writableBytes(daemon, signal, 0);
      return join(restoreJob, await planRestore(cluster, request, jobs, writable, signal));
    },
    snapshotPolicies: (_, { cluster }) => {
      const { services } = cluster.document.view();
      return policiesOf(services)
        .flatMap((policy) => policyRow(services, policy) ?? [])
        .sort((a, b) => (a.target < b.target ? -1 : 1));
    },
    setSnapshotPolicy: ({ target, ...request }, { cluster, signal }) =>
      setPolicy(cluster, targetIn(cluster, target), request, signal),
    removeSnapshotPolicy: (request, { cluster }) => {
      const target = targetIn(cluster, request.target);
      removePolicy(cluster, target);
      return { target: targetText(target) };
    },
  },
};
