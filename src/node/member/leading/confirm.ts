import { MicrocephError } from "#errors/microceph-error.ts";
import type { Entry } from "#state/journal/types.ts";
import type { MemberContext } from "../member-context.ts";
import type { KnowsMembers } from "../member-roles.ts";
import { methods } from "../network/member-rpc.ts";

const confirmMs = 5_000;

/**
 * Whether a decision is still open and still has the given decision number. The answer comes from a linearizable read
 * in the etcd of this node or of another voter.
 */
export async function confirmSomewhere(
  member: KnowsMembers & Pick<MemberContext, "mesh" | "presence" | "voter">,
  { id, number }: Pick<Entry, "id" | "number">,
  signal: AbortSignal,
): Promise<boolean> {
  const { self, mesh, voter } = member;
  const body = { entry: id, number: { ...number } };
  let failure: unknown = new MicrocephError("NO_QUORUM", "no voter can be reached to confirm the decision");
  // Normally the local etcd is asked first. It cannot answer while it is a learner or is cut off from the other voters,
  // so the other voters are asked next.
  const linked = new Set(mesh.connected());
  const unreached = member.presence.unreached();
  const others = member.voters().filter((peer) => mesh.reaches(peer) && !unreached.includes(peer));
  others.sort((a, b) => Number(linked.has(b)) - Number(linked.has(a)));
  // If this node cannot reach some member, the local etcd is asked last. That member may be etcd's leader, and every
  // read from the local etcd would then wait for its timeout.
  for (const peer of unreached.length === 0 ? [self, ...others] : [...others, self]) {
    try {
      if (peer === self) {
        if (voter.votes) return await voter.confirm(body);
        continue;
      }
      return (await mesh.request(peer, methods.confirm, body, { deadlineMs: confirmMs, signal })) === true;
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}
