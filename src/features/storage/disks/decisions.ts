import { isMicrocephError } from "#errors/microceph-error.ts";
import { erasureFacts } from "#features/cluster/permits/erasure-facts.ts";
import { Permit } from "#features/cluster/permits/permit.ts";
import type { PeerId } from "#ids/ids.ts";
import { isAlive } from "#node/member/cluster-report.ts";
import { ownerOf } from "#node/member/leading/planned-members.ts";
import type { Decisions, MemberContext } from "#node/member/member-context.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { DrainGuard } from "./removing/drain-guard.ts";
import { removalPlanner } from "./removing/osd-removal.ts";
import { removalExecutors } from "./removing/removal-executors.ts";

/** The new disk may have to spin up. */
const confirmTimeoutMs = 20_000;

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
      requesterObjection: (uuid, requester, signal) => requesterObjection(member, uuid, requester, signal),
      permit: (body) => new Permit(member, body),
      placement: member.deps.cephNode.placement,
      erasureFacts: (osd) => erasureFacts(member, osd),
    }),
});

/** Why the member that has requested a replacement cannot finish it; null if it can. Deletes a request without a job. */
async function requesterObjection(
  member: MemberContext,
  uuid: string,
  requester: PeerId,
  signal: AbortSignal,
): Promise<string | null> {
  try {
    const request = requestFor("confirmReplacement", { uuid });
    await askMember(member, requester, request, { deadlineMs: confirmTimeoutMs, signal });
    return null;
  } catch (error) {
    if (!isMicrocephError(error) || signal.aborted) throw error;
    if (error.code === "CANCELLED" || !member.journal.members().has(requester))
      member.document.setRemoval(uuid, null);
    return `the node with the new disk has not confirmed the replacement: ${error.message}`;
  }
}
