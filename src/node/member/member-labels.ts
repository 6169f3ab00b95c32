import type { Leaving, QuorumSpec } from "#ceph/plan/quorum.ts";
import type { PeerId } from "#ids/ids.ts";
import { expelledBy } from "./admission/expulsions.ts";
import type { KnowsMembers } from "./member-roles.ts";

/** Parses a member's label `leaving`. An unknown value, such as one from another version, counts as no request. */
export function leavingOf(label: string | undefined): Leaving | null {
  return label === "moving" || label === "dead" ? label : null;
}

/**
 * Returns a function that tells how a member is being removed (`moving` or `dead`), or null if the member is staying.
 * An expulsion in the journal overrides the member's label `leaving` in the document, because any member can change
 * that label.
 */
export function leavingNow({ journal, document }: KnowsMembers): (peer: PeerId) => Leaving | null {
  const expelled = expelledBy(journal.entries());
  const { labels } = document.view();
  return (peer) => expelled.get(peer) ?? leavingOf(labels[peer]?.leaving);
}

/**
 * Parses a member's label `seats`, which says whether the member should give up or take the voter and monitor
 * roles.
 */
export function quorumSpecOf(label: string | undefined): QuorumSpec | null {
  return label === "away" || label === "preferred" ? label : null;
}
