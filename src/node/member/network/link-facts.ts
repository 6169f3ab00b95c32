// Derives the state of network links from presence and from the facts that other members publish.

import type { OsdId, PeerId } from "#ids/ids.ts";
import { namedMembers } from "../cluster-report.ts";
import type { MemberContext } from "../member-context.ts";
import type { KnowsMembers } from "../member-roles.ts";

/**
 * Whether a member that does not answer may still be running behind a broken network link. Even a member whose presence
 * is `failed` may be running, as long as Ceph shows its OSDs as up. Perhaps only its microcephd has stopped, or no
 * third member could confirm that the member is alive.
 */
export function mayBeCutOff(
  { journal, presence, document, cephView }: KnowsMembers & Pick<MemberContext, "cephView">,
  peer: PeerId,
): boolean {
  const state = presence.stateOf(peer);
  if (state === "alive" || !journal.members().has(peer)) return false;
  const { osds } = cephView;
  const its = document.view().nodes[peer]?.osds ?? [];
  return state === "suspect" || osds === null || its.some(({ osd }) => osds.get(osd as OsdId)?.up);
}

/** Whether two other members cannot reach each other. */
export function isBrokenElsewhere({ presence, document, self }: KnowsMembers): boolean {
  return Object.entries(document.view().nodes).some(
    ([peer, { unreached = [] }]) =>
      // The facts of a member that is no longer alive may be outdated.
      unreached.some((other) => other !== self) && presence.stateOf(peer as PeerId) === "alive",
  );
}

/** The names of the online members at either end of a broken link. */
export function brokenLinkEnds(member: MemberContext): string[] {
  const { nodes } = member.document.view();
  const online = namedMembers(member).filter(({ alive }) => alive);
  const ends = online.flatMap((one) =>
    online.flatMap((other) => (nodes[one.id]?.unreached?.includes(other.id) ? [one.name, other.name] : [])),
  );
  return [...new Set(ends)].sort();
}
