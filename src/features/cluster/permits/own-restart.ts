import { randomUUID } from "node:crypto";
import { etcdVersion } from "#node/installation/program-versions.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { approvedEtcdSetting, isLaterSeries, seriesOf } from "#version/series.ts";
import { etcdObstacle } from "#version/upgrade-path.ts";
import { openPermits } from "./entries.ts";
import { Permit } from "./permit.ts";
import { runningJobs } from "./release-unused.ts";

/**
 * A document history with this many changes takes about 100 MB of memory. After the history has been discarded, only a
 * restart of the process releases that memory.
 */
const changesWorthRestart = 5_000;

/** The series of the installed etcd, if it is approved and may replace the running one; otherwise null. */
async function dueEtcdSeries({ document, voter }: MemberContext): Promise<string | null> {
  const approved = document.view().settings[approvedEtcdSetting] ?? "";
  const running = voter.etcdVersion;
  if (running === null || !isLaterSeries("etcd", approved, running)) return null;
  // The version from the daemon's start is outdated once apt has replaced the distribution's etcd.
  const installed = await etcdVersion();
  const isApproved = isLaterSeries("etcd", installed, running) && !isLaterSeries("etcd", installed, approved);
  return isApproved && etcdObstacle(running, installed) === null ? seriesOf("etcd", installed) : null;
}

/** Why microcephd should restart; null if it should not. */
async function restartReason(cluster: MemberContext): Promise<string | null> {
  const series = await dueEtcdSeries(cluster);
  if (series !== null) return `to start etcd ${series}`;
  return cluster.document.replica.discardedChanges < changesWorthRestart
    ? null
    : "to release the memory of the shared configuration's history";
}

/**
 * Restarts microcephd once after a long document history was discarded or a new series of etcd was approved, when no
 * decision is open. One of several voters needs a permit for that, which its next process releases as soon as it votes.
 */
export function restartWhenDue(cluster: MemberContext): Reconciler {
  const { self } = cluster;
  const holder = randomUUID();
  return {
    triggers: [],
    failureMessage: "could not restart microcephd",
    run: async (signal) => {
      const voters = cluster.voters();
      const own = openPermits(cluster).find(({ member, scope }) => member === self && scope.kind === "voter");
      if (own !== undefined) {
        // A new etcd that starts but does not answer must keep the other voters from following it.
        if (cluster.voter.votes) await cluster.voter.readLease(signal);
        if (cluster.voter.votes || !voters.includes(self)) await new Permit(cluster, own).release(signal);
        return;
      }
      const reason = await restartReason(cluster);
      if (reason === null) return;
      if (cluster.journal.openEntries().length > 0 || (await runningJobs(cluster, signal)).length > 0) return;
      if (voters.includes(self) && voters.length > 1) {
        const purpose = `the restart of microcephd on ${cluster.handle}`;
        const permit = new Permit(cluster, {
          holder,
          member: self,
          purpose,
          scope: { kind: "voter", peer: self },
        });
        if ((await permit.request({}, { deadlineMs: 10_000, signal })).length > 0) return;
      }
      cluster.deps.restartIfIdle(reason);
    },
  };
}
