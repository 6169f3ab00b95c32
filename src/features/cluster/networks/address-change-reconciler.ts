import { changedNetworks } from "#control/monitors/networks.ts";
import { accessAfter, catchUp, isRenumbering, renumberingOf } from "#control/monitors/renumber.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReadsJournal } from "#node/member/member-roles.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";

/** Ceph's daemons here follow a new address of this node, or of all monitors. */
export const addressChangeReconciler: ReconcilerFactory = (member) => [
  {
    triggers: ["journal"],
    failureMessage: "could not move the Ceph daemons to their new addresses yet",
    run: async () => {
      // Others may have been decided meanwhile.
      while (await follow(member)) {
        member.cephView.refresh();
        member.reconcilers.publishFacts();
      }
    },
  },
];

/** @returns whether anything has moved */
async function follow(
  member: ReadsJournal & Pick<MemberContext, "deps" | "mayHaveMonitor">,
): Promise<boolean> {
  const { journal, deps } = member;
  const { cephNode, log } = deps;
  if (cephNode.access === null) return false;
  const entries = journal.entries();
  // An open move has already rewritten ceph.conf for the monitor that it restarts. Following the previous decision now
  // would give that monitor the old public network, and it would then report every OSD as unreachable.
  if (isRenumbering(entries)) return false;
  const body = renumberingOf(entries);
  // What a member was told by another, a moment before the decision reached that one, is set right here.
  const networks = changedNetworks(entries) ?? (body && { ...body, id: body.entry });
  if (networks !== null) await cephNode.applyNetworks(networks);
  const { access } = cephNode;
  const isLast = (): boolean => renumberingOf(journal.entries())?.entry === body?.entry;
  if (body !== null && member.mayHaveMonitor && (await catchUp(cephNode, body, isLast))) {
    log.info(
      { move: body.entry },
      "updated the monitor map of a monitor that was offline when the other monitors moved to new addresses",
    );
  }
  if (body === null || access === null) return cephNode.applyMove(null, isLast);
  const moved = accessAfter(access, body);
  const { publicNetwork, clusterNetwork } = networks ?? moved;
  const after = { ...moved, publicNetwork, clusterNetwork };
  return cephNode.applyMove({ id: body.entry, access: after }, isLast);
}
