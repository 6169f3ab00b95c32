import { messageOf } from "#errors/microceph-error.ts";
import { isAlive } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { virtualIpCandidates, virtualIpHolders } from "#node/services/placed-report.ts";

/** The holder may be shutting down on a battery, and a move also works without preparation. */
const deadlineMs = 8_000;

/** Has the voters and the possible successors prepare a move of the virtual IP, while its gateways still serve. */
export async function requestPreparation(member: MemberContext, signal: AbortSignal): Promise<void> {
  const peers = new Set([
    member.self,
    ...member.voters().filter((peer) => isAlive(member, peer)),
    ...virtualIpCandidates(member).map(({ id }) => id),
  ]);
  const request = requestFor("prepareMove", {});
  const requests = [...peers].map((peer) =>
    askMember(member, peer, request, { deadlineMs, signal }).catch((error: unknown) =>
      member.deps.log.info(
        { peer, error: messageOf(error) },
        "a member did not prepare the move of the virtual IP",
      ),
    ),
  );
  await Promise.all(requests);
  signal.throwIfAborted();
}

/** Does the work for which the clients would otherwise wait. It starts no gateway, and all of its effects expire. */
export async function prepareMove(member: MemberContext, signal: AbortSignal): Promise<void> {
  member.reconcilers.links.expectHandOver();
  for (const { daemon } of member.deps.cephNode.daemons.all()) daemon.expectMove?.();
  const isLeader = member.quorum.report().holder === member.self;
  if (isLeader || !virtualIpHolders(member).includes(member.self))
    await commandsOf(member).prepareUrgent({ deadlineMs, signal });
}
