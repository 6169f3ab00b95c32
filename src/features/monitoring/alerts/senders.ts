import type { ForwardRequest } from "#api/handlers.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { type NamedMember, presenceOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { askMember } from "#node/member-job.ts";
import { trustedMembers } from "#node/secret-store.ts";
import { sendersAmong } from "./member-view.ts";

const peerTimeoutMs = 3_000;

export function sendersOf(member: KnowsMembers): NamedMember[] {
  return sendersAmong(trustedMembers(member), member.voters());
}

/** The other senders that have not failed. */
export function otherSenders(member: KnowsMembers & Pick<MemberContext, "mesh">): NamedMember[] {
  const isOnline = (id: PeerId): boolean => presenceOf(member, id) !== "failed" || member.mesh.reaches(id);
  return sendersOf(member).filter(({ id }) => id !== member.self && isOnline(id));
}

export function postTo(
  member: CallsMembers,
  peer: PeerId,
  request: ForwardRequest,
  signal = AbortSignal.timeout(peerTimeoutMs),
): Promise<Json> {
  return askMember(member, peer, request, { deadlineMs: peerTimeoutMs, signal });
}
