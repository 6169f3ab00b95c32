import { removalPlanner } from "../../control/osd-removal.ts";
import { fsidOf } from "../../node/member/cluster-facts.ts";
import type { Decisions } from "../../node/member/member-context.ts";
import { ownerOf } from "../../node/member/planned-members.ts";
import { wantedRemovals } from "../../node/member/returned-members.ts";

/** OSDs that are to go are drained and purged. */
export const diskDecisions: Decisions = (member, { explain, later }) => ({
  planners: {
    removals: removalPlanner({
      ceph: () => (fsidOf(member.journal.entries()) === null ? null : member.deps.cephNode.commands),
      specs: () => wantedRemovals(member),
      entries: () => member.journal.entries(),
      ownerOf: (uuid) => ownerOf(member, uuid),
      forget: (uuid) => member.document.setRemoval(uuid, null),
      explain,
      later,
    }),
  },
});
