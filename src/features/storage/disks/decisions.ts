import { isAlive } from "../../../node/member/cluster-report.ts";
import { ownerOf } from "../../../node/member/leading/planned-members.ts";
import type { Decisions } from "../../../node/member/member-context.ts";
import { erasureFacts } from "../../cluster/permits/erasure-facts.ts";
import { Permit } from "../../cluster/permits/permit.ts";
import { DrainGuard } from "./removing/drain-guard.ts";
import { removalPlanner } from "./removing/osd-removal.ts";
import { removalExecutors } from "./removing/removal-executors.ts";

/** OSDs that are to go are drained and purged. */
export const diskDecisions: Decisions = (member, leader) => ({
  planners: {
    removals: removalPlanner({
      ...leader,
      specs: leader.removals,
      placement: member.deps.cephNode.placement,
      erasureFacts: (osd) => erasureFacts(member, osd),
      ownerOf: (uuid) => ownerOf(member, uuid),
      isOfflineMember: (peer) => member.journal.members().has(peer) && !isAlive(member, peer),
      starting: Object.values(member.document.view().removals).flatMap(({ by }) =>
        by === member.self ? by : [],
      ),
      guard: new DrainGuard(member.deps.cephNode.placement, leader.now),
      forget: (uuid) => member.document.setRemoval(uuid, null),
    }),
  },
  executors: (deps, tools) =>
    removalExecutors({
      ...deps,
      ...tools,
      specs: deps.removals,
      permit: (body) => new Permit(member, body),
      placement: member.deps.cephNode.placement,
      erasureFacts: (osd) => erasureFacts(member, osd),
    }),
});
