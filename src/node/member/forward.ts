import type { ForwardReply, ForwardRequest, RequestContext } from "../../api/handlers.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import { fieldsOf } from "../../ids/json.ts";
import type { MemberContext } from "./member-context.ts";
import type { KnowsMembers, WaitsForEvents } from "./member-roles.ts";
import { methods } from "./member-rpc.ts";

/** How long a request waits for a connection to the member, whose daemon may just have restarted. */
const linkMs = 5_000;

/**
 * Forwards an API request to another member. Throws PEER_UNREACHABLE, DEADLINE_EXCEEDED, CANCELLED, or the
 * other member's error.
 */
export async function forwardTo(
  member: KnowsMembers & WaitsForEvents & Pick<MemberContext, "mesh">,
  peer: PeerId,
  request: ForwardRequest,
  { deadlineMs, signal }: RequestContext,
): Promise<ForwardReply> {
  const waitedMs = await linked(member, peer, { deadlineMs, signal });
  // Use the rest of the caller's deadline as the RPC timeout. A fixed timeout would cut off long requests, such as the
  // wait for a job.
  const rest = { deadlineMs: deadlineMs - waitedMs, signal };
  const reply = await member.mesh.request(peer, methods.forward, { ...request }, rest);
  const { status, body = null } = fieldsOf(reply);
  if (typeof status !== "number") {
    throw new MicrocephError("PEER_UNREACHABLE", "the other member sent an invalid reply");
  }
  return { status, body };
}

/**
 * Waits for a connection to a member that has not failed, for at most half of the deadline. Returns the
 * milliseconds waited.
 */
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
