// What a member can tell of links from presence and from what the others say of themselves.

import type { OsdId, PeerId } from "../../ids/ids.ts";
import type { MemberContext } from "./member-context.ts";
import type { KnowsMembers } from "./member-roles.ts";

/** One that counts as failed may have lost its daemon alone, or this node its witness: then its OSDs are up. */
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

/** Whether two other members miss each other. */
export function isBrokenElsewhere({ presence, document, self }: KnowsMembers): boolean {
  return Object.entries(document.view().nodes).some(
    ([peer, { unreached = [] }]) =>
      // What a member said before it fell silent may be true no longer.
      unreached.some((other) => other !== self) && presence.stateOf(peer as PeerId) === "alive",
  );
}
