import { kinds } from "#control/decisions.ts";
import { unlessGuest } from "#control/monitors/origin.ts";
import { rebuildExecutor } from "#control/monitors/rebuild.ts";
import { closeLosses, lossText } from "#features/storage/snapshots/lost-data.ts";
import type { Feature } from "#node/feature.ts";
import { monitorReportOf } from "#node/member/monitors/monitor-report.ts";
import { restartBlocklisted } from "./blocklisted.ts";
import { recoveryEndpoints } from "./contract.ts";
import { daemonKeysReconciler } from "./daemon-keys-reconciler.ts";
import { adminKeyConditions, restoreAdminKey, restoredSetting } from "./deleted-admin-key.ts";
import { repairDaemonKeys } from "./deleted-keys.ts";
import { recoverFileSystem, repairJob } from "./file-system/repair-job.ts";
import { giveUpJob } from "./lost-data/give-up-job.ts";
import { surveyEntry, surveyUnfound } from "./lost-data/survey.ts";
import { DiskKeyWatch, diskKeyConditions, lostKeyPrefix } from "./lost-disk-keys.ts";
import { LostRecords } from "./lost-records.ts";
import { monitorRebuildPlanner, specKey } from "./monitor-rebuild.ts";
import { planMonitorRebuild, rebuildJob, rebuildMonitors } from "./monitor-recovery.ts";
import { monitorSurvivorPlanner } from "./monitor-survivor.ts";
import { watchOsds } from "./osd-watch.ts";
import { planRecovery, recover, recoverJob } from "./recovery.ts";

/** When most of what decides is lost, or all monitors; and a node that starts afresh. */
export const feature: Feature<typeof recoveryEndpoints> = {
  endpoints: recoveryEndpoints,
  operationSettings: [lostKeyPrefix, specKey, restoredSetting],
  jobs: [recoverJob, rebuildJob, repairJob, giveUpJob],
  entries: [surveyEntry],
  resident: [DiskKeyWatch, LostRecords],
  conditions: (node) => [
    ...adminKeyConditions(node),
    ...diskKeyConditions(node),
    ...node.resident(LostRecords).conditions(),
  ],
  reconcilers: (member) =>
    [
      daemonKeysReconciler,
      watchOsds,
      repairDaemonKeys,
      restoreAdminKey,
      restartBlocklisted,
      surveyUnfound,
    ].flatMap((reconcilers) => reconcilers(member)),
  decisions: (member, leader) => ({
    planners: {
      monitorRebuild: unlessGuest(member.journal, monitorRebuildPlanner(member)),
      monitorSurvivor: unlessGuest(
        member.journal,
        monitorSurvivorPlanner({
          ...leader,
          isCephSilent: () => member.cephView.silent,
          report: (peer, signal) => monitorReportOf(member, peer, signal),
        }),
      ),
    },
    executors: (deps) => ({ [kinds.rebuild]: rebuildExecutor(deps) }),
  }),
  handlers: {
    reset: async ({ keep_disks }, { daemon }) => {
      await daemon.reset({ keepDisks: keep_disks });
      return { id: daemon.identity.peerId };
    },
    planRecovery,
    recover,
    planMonitorRebuild,
    rebuildMonitors,
    recoverFileSystem,
    giveUpData: (request, { join }) => join(giveUpJob, request),
    acceptLosses: (_, { cluster }) => ({ losses: closeLosses(cluster, () => true).map(lossText) }),
    checkDiskKeys: (_, { cluster, daemon }) => daemon.resident(DiskKeyWatch).checkOf(cluster).run("final"),
  },
};
