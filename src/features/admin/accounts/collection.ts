import type { Json } from "../../../ids/json.ts";
import { namedMembers } from "../../../node/member/cluster-report.ts";
import { expelledBy } from "../../../node/member/expulsions.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import type { CallsMembers, KnowsMembers } from "../../../node/member/member-roles.ts";
import { askMember } from "../../../node/member-job.ts";
import { type Peer, stateMessage } from "../../../state/secret-store/replica.ts";
import { routes } from "../page-server/routes.ts";

const exchangeTimeoutMs = 3_000;

/** The members that get the shared state. A member that is being revoked gets no secrets. */
export function peersOf(member: KnowsMembers & CallsMembers & Pick<MemberContext, "mesh">): Peer[] {
  const expelled = expelledBy(member.journal.entries());
  return namedMembers(member)
    .filter(({ id }) => id !== member.self && !expelled.has(id))
    .map(({ id, name }) => ({
      id,
      name,
      isReachable: member.mesh.reaches(id),
      exchange: async (message) => {
        const body = message as unknown as Json;
        const request = { method: "POST", path: routes.exchangePageState.path, body } as const;
        const context = { deadlineMs: exchangeTimeoutMs, signal: AbortSignal.timeout(exchangeTimeoutMs) };
        return stateMessage.parse(await askMember(member, id, request, context));
      },
    }));
}
