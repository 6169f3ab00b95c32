import { MicrocephError } from "../../errors/microceph-error.ts";
import type { Entry } from "../../state/journal/types.ts";
import type { MemberContext } from "./member-context.ts";
import type { KnowsMembers } from "./member-roles.ts";
import { methods } from "./member-rpc.ts";

const confirmMs = 5_000;

/**
 * Whether a decision is still open under this number, according to a linearizable read from the etcd of this
 * node or of another voter.
 */
export async function confirmSomewhere(
  member: KnowsMembers & Pick<MemberContext, "mesh" | "presence" | "voter">,
  { id, number }: Pick<Entry, "id" | "number">,
  signal: AbortSignal,
): Promise<boolean> {
  const { self, mesh, voter } = member;
  const body = { entry: id, number: { ...number } };
  let failure: unknown = new MicrocephError("NO_QUORUM", "no voter can be reached to confirm the decision");
  // The local etcd is tried first. It cannot answer if it is still a learner or is cut off, so the other voters
  // follow.
  const linked = new Set(mesh.connected());
  const unreached = member.presence.unreached();
  const others = member.voters().filter((peer) => mesh.reaches(peer) && !unreached.includes(peer));
  others.sort((a, b) => Number(linked.has(b)) - Number(linked.has(a)));
  // If the broken link leads to etcd's leader, every read from this node's etcd would wait for its timeout.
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
