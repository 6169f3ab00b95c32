import type { ForwardReply, ForwardRequest, RequestContext } from "#api/handlers.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { fieldsOf } from "#ids/json.ts";
import type { MemberContext } from "../member-context.ts";
import type { KnowsMembers, WaitsForEvents } from "../member-roles.ts";
import { methods } from "./member-rpc.ts";

type Forwarder = KnowsMembers & WaitsForEvents & Pick<MemberContext, "mesh">;

/** How long a request waits for a connection to the member, whose daemon may just have restarted. */
const linkMs = 5_000;

/**
 * Forwards an API request to another member. Throws PEER_UNREACHABLE, DEADLINE_EXCEEDED, CANCELLED, or the
 * other member's error.
 *
 * A connection is closed when either daemon stalls for a few seconds, and is then reopened. A GET request that was
 * interrupted in this way is sent once more. Other requests are not, because they may have been executed.
 */
export async function forwardTo(
  member: Forwarder,
  peer: PeerId,
  request: ForwardRequest,
  context: RequestContext,
): Promise<ForwardReply> {
  const mayRepeat = request.method === "GET" && member.mesh.reaches(peer);
  const end = performance.now() + context.deadlineMs;
  try {
    return await send(member, peer, request, context);
  } catch (error) {
    const deadlineMs = Math.floor(end - performance.now());
    if (!mayRepeat || deadlineMs <= 0 || !isMicrocephError(error, "PEER_UNREACHABLE")) throw error;
    return send(member, peer, request, { ...context, deadlineMs }).catch((second: unknown) => {
      // The lost connection is the reason why the second attempt had too little time.
      throw isMicrocephError(second, "DEADLINE_EXCEEDED") ? error : second;
    });
  }
}

async function send(
  member: Forwarder,
  peer: PeerId,
  request: ForwardRequest,
  { deadlineMs, signal }: RequestContext,
): Promise<ForwardReply> {
  const waitedMs = await linked(member, peer, { deadlineMs, signal });
  // Use the rest of the caller's deadline as the RPC timeout. A fixed timeout would cut off long requests, such as the
  // wait for a job.
  const rest = { deadlineMs: deadlineMs - waitedMs, signal, mayArriveLate: request.method === "GET" };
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
  { mesh, presence, deps }: Forwarder,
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
