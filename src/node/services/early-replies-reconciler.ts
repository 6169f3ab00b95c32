import { disableEarlyReplies } from "#control/services/early-replies.ts";
import { lastRebuildOf } from "../member/cluster-facts.ts";
import type { MemberContext } from "../member/member-context.ts";
import type { Reconciler } from "../member/reconciler.ts";

/**
 * Earlier releases placed gateways with early replies left on, and rebuilt monitors have lost the option. The host of a
 * gateway therefore checks once after its start, and once after each rebuild.
 */
export function earlyRepliesReconciler(
  { cephView, deps, journal }: Pick<MemberContext, "cephView" | "deps" | "journal">,
  gateway: { readonly isHere: boolean },
): Reconciler {
  let checkedAfter: string | null | undefined;
  return {
    triggers: [],
    failureMessage: "could not set Ceph's option mds_early_reply",
    run: async (signal) => {
      const { commands } = deps.cephNode;
      if (commands === null || !cephView.answers || !gateway.isHere) return;
      const rebuild = lastRebuildOf(journal.entries());
      if (checkedAfter === rebuild) return;
      await disableEarlyReplies(commands, { deadlineMs: 60_000, signal });
      checkedAfter = rebuild;
    },
  };
}
