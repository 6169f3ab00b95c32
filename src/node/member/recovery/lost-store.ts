import { DeploymentRecord } from "#control/services/deployment-record.ts";
import { lastDaemonDecisions } from "#control/services/placed-daemons.ts";
import { existsNow } from "#files/exists.ts";
import type { MemberContext } from "../member-context.ts";
import type { ReconcilerFactory } from "../reconciler.ts";

/**
 * The reconcilers that restore a member's roles after its `state.db` was lost. The files of etcd and of Ceph's daemons
 * are still on disk then, but only the journal shows which of them may be used.
 */
export const healLostStore: ReconcilerFactory = (member) => {
  // An earlier version did not record the loss, so the records are also checked once after every start.
  let isChecked = false;
  return [
    {
      triggers: ["journal"],
      failureMessage: "could not check this node's voter role",
      run: async () => {
        if (hasCurrentJournal(member)) member.voter.checkRecord();
      },
    },
    {
      triggers: ["journal"],
      failureMessage: "could not start this node's daemons again after the loss of state.db",
      run: async () => {
        const { cephNode, log } = member.deps;
        if (cephNode.access === null || (isChecked && !cephNode.hasLostRecords)) return;
        if (!hasCurrentJournal(member)) return;
        if ((await restoreDeployments(member)) || cephNode.hasLostRecords) {
          log.info("restored the records of this node's daemons from the cluster's decisions");
          await cephNode.startRestored(member.mayHaveMonitor);
          member.reconcilers.publishFacts();
        }
        isChecked = true;
      },
    },
  ];
};

/** Whether this node has fetched the journal from another voter, or from any other member if there is no other voter. */
function hasCurrentJournal(member: MemberContext): boolean {
  const { self, journal, journalSync } = member;
  const voters = member.voters();
  if (voters.length === 0) return false;
  const sources = voters.some((peer) => peer !== self) ? voters : [...journal.members().keys()];
  return sources.some((peer) => peer !== self && journalSync.hasHeard(peer));
}

/**
 * Records each daemon that has files on this node, and deletes the daemons that decisions have removed.
 * @returns whether the record of a finished decision was missing
 */
async function restoreDeployments({ journal, handle, deps: { cephNode } }: MemberContext): Promise<boolean> {
  const { memory, paths } = cephNode.deps;
  let wasMissing = false;
  for (const { kind, daemon } of cephNode.daemons.all()) {
    const last = lastDaemonDecisions(journal.entries()).find(
      ({ body }) => body.type === kind.type && body.handle === handle,
    );
    if (last === undefined || !existsNow(paths.dataDir(kind.type, handle))) continue;
    const record = new DeploymentRecord(memory, `ceph/${kind.type}-decision`);
    wasMissing ||= !record.isHere && last.entry.state === "done";
    if (!record.isHere) record.placed(last.entry.number);
    if (last.removes && last.entry.state === "done") await daemon.remove(last.entry.number);
  }
  return wasMissing;
}
