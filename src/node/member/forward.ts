import type { ForwardReply, ForwardRequest, RequestContext } from "../../api/handlers.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import { fieldsOf } from "../../ids/json.ts";
import type { MemberContext } from "./member-context.ts";
import type { KnowsMembers, WaitsForEvents } from "./member-roles.ts";
import { methods } from "./member-rpc.ts";

/** Milliseconds that a member without a link is waited for: its daemon may just have been started anew. */
const linkMs = 5_000;

/**
 * Hand a request of the API to another member. Throws PEER_UNREACHABLE, DEADLINE_EXCEEDED, CANCELLED, or what the
 * other side threw.
 */
export async function forwardTo(
  member: KnowsMembers & WaitsForEvents & Pick<MemberContext, "mesh">,
  peer: PeerId,
  request: ForwardRequest,
  { deadlineMs, signal }: RequestContext,
): Promise<ForwardReply> {
  const waitedMs = await linked(member, peer, { deadlineMs, signal });
  // What may take longer, as the wait for a job, has a longer deadline here too.
  const rest = { deadlineMs: deadlineMs - waitedMs, signal };
  const reply = await member.mesh.request(peer, methods.forward, { ...request }, rest);
  const { status, body = null } = fieldsOf(reply);
  if (typeof status !== "number") {
    throw new MicrocephError("PEER_UNREACHABLE", "the other member sent an invalid reply");
  }
  return { status, body };
}

/** Wait for a link to a member that is there, for at most half of the time; the milliseconds that it took. */
async function linked(
  { mesh, presence, deps }: KnowsMembers & WaitsForEvents & Pick<MemberContext, "mesh">,
  peer: PeerId,
  { deadlineMs, signal }: RequestContext,
): Promise<number> {
  if (mesh.reaches(peer)) return 0;
  const begin = performance.now();
  const limit = Math.min(linkMs, deadlineMs / 2);
  for (;;) {
    const waited = performance.now() - begin;
    if (mesh.reaches(peer) || presence.stateOf(peer) === "failed" || waited >= limit) return waited;
    await deps.events.next(signal, Math.min(100, limit - waited));
  }
}
