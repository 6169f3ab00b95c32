import type { MemberContext } from "./member-context.ts";
import type { Reconciler, ReconcilerFactory } from "./reconciler.ts";

export const documentReconcilers: ReconcilerFactory = (member) => [convertDocument(member)];

/**
 * The reconciler that converts the document to the newer layout, in which each entry records its versions. Only the
 * leader converts the document. The other members receive the result when they next synchronise.
 */
function convertDocument(member: MemberContext): Reconciler {
  return {
    triggers: ["journal", "document"],
    failureMessage: "could not convert the cluster's shared configuration to the new format yet",
    run: async (signal) => {
      const { document, documentSync, quorum, self } = member;
      if (document.replica.hasVersions) return;
      const leads = member.options.founded !== null || quorum.report().holder === self;
      if (leads && !document.refetching && documentSync.isSettled()) await document.replica.convert(signal);
    },
  };
}
