import { randomUUID } from "node:crypto";
import type { MemberContext } from "../../../node/member/member-context.ts";
import type { Reconciler } from "../../../node/member/reconciler.ts";
import { openPermits, usesPermits } from "./entries.ts";
import { Permit } from "./permit.ts";
import { runningJobs } from "./release-unused.ts";

/**
 * A document history with this many changes takes about 100 MB of memory. After the history has been discarded, only a
 * restart of the process releases that memory.
 */
const changesWorthRestart = 5_000;

/**
 * Restarts microcephd once after a long document history was discarded, when no decision is open. One of several voters
 * needs a permit for that, which its next process releases as soon as it votes.
 */
export function restartForMemory(cluster: MemberContext): Reconciler {
  const { self } = cluster;
  const holder = randomUUID();
  return {
    triggers: [],
    failureMessage: "could not restart to release memory",
    run: async (signal) => {
      const voters = cluster.voters();
      const own = openPermits(cluster).find(({ member, scope }) => member === self && scope.kind === "voter");
      if (own !== undefined) {
        if (cluster.voter.votes || !voters.includes(self)) await new Permit(cluster, own).release(signal);
        return;
      }
      if (cluster.document.replica.discardedChanges < changesWorthRestart) return;
      if (cluster.journal.openEntries().length > 0 || (await runningJobs(cluster, signal)).length > 0) return;
      if (voters.includes(self) && voters.length > 1) {
        if (!usesPermits(cluster)) return;
        const purpose = `the restart of microcephd on ${cluster.handle}`;
        const permit = new Permit(cluster, {
          holder,
          member: self,
          purpose,
          scope: { kind: "voter", peer: self },
        });
        if ((await permit.request({}, { deadlineMs: 10_000, signal })).length > 0) return;
      }
      cluster.deps.restartIfIdle("to release the memory of the shared configuration's history");
    },
  };
}
