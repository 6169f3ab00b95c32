import { daemonRemovedBy } from "../../../control/services/placed-daemons.ts";
import type { ReconcilerFactory } from "../../../node/member/reconciler.ts";

/** Stops the daemons that decisions have removed from this node. Each kind has its own task, because one may take a minute. */
export const removeDaemons: ReconcilerFactory = (member) =>
  member.deps.cephNode.daemons.all().map(({ kind: { type }, daemon }) => ({
    triggers: ["journal"],
    failureMessage: `could not clean up the removed ${type} service yet`,
    run: async () => {
      const decision = daemonRemovedBy(member.journal.entries(), type, member.handle);
      if (decision === null || !(await daemon.remove(decision))) return;
      member.deps.log.info({ service: type }, "a service was removed from this node");
      member.reconcilers.publishFacts();
    },
  }));
