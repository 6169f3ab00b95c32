import type { Leaving, QuorumSpec } from "../../ceph/plan/quorum.ts";
import type { PeerId } from "../../ids/ids.ts";
import { expelledBy } from "./expulsions.ts";
import type { KnowsMembers } from "./member-roles.ts";

/** The request that a member leaves, as its label says it; another version's word is none. */
export function leavingOf(label: string | undefined): Leaving | null {
  return label === "moving" || label === "dead" ? label : null;
}

/** Whether, and how, each member is to leave: what was decided counts more than what anybody may request. */
export function leavingNow({ journal, document }: KnowsMembers): (peer: PeerId) => Leaving | null {
  const expelled = expelledBy(journal.entries());
  const { labels } = document.view();
  return (peer) => expelled.get(peer) ?? leavingOf(labels[peer]?.leaving);
}

/** What is to become of a member's vote and monitor, as its label says it. */
export function quorumSpecOf(label: string | undefined): QuorumSpec | null {
  return label === "away" || label === "preferred" ? label : null;
}
