import type { PeerId } from "#ids/ids.ts";
import type { MemberContext } from "../member-context.ts";
import type { ReadsJournal } from "../member-roles.ts";

/**
 * Withdraws the unused join tokens and approvals that were issued by a member for which `isVoid` is true. Join tokens
 * are derived from their issuer's node key. A removed member could therefore recompute a token that it had issued, and
 * use the token to rejoin under a new identity.
 */
export function withdrawInvitations(
  member: ReadsJournal & Pick<MemberContext, "document">,
  isVoid: (author: PeerId) => boolean,
): void {
  const { document } = member;
  const { tokens } = document.view();
  for (const [id, versions] of Object.entries(tokens)) {
    if (!versions.some(({ by }) => isVoid(by))) continue;
    if (!versions.some(({ used }) => used !== null && hasJoined(member, used.peer)))
      document.setToken(id, null);
  }
  for (const [peer, approvals] of document.storedApprovals()) {
    if (approvals.some(({ by }) => isVoid(by)) && !hasJoined(member, peer)) document.forgetApproval(peer);
  }
}

/** Whether a node is a member, or was one. */
export function hasJoined({ journal }: ReadsJournal, peer: PeerId): boolean {
  return journal.members().has(peer) || journal.tombstones().has(peer);
}

/**
 * Switches the admission mode to `approve`, unless it is `closed`. In the mode `auto`, a revoked machine could reset
 * itself and be admitted as a new node.
 *
 * The mode is written even if this node does not see `auto` as the current mode, because the leader still might. This
 * node's clock may be ahead, so that `auto` has expired only here. Or a change to `auto` may not have reached this node
 * yet.
 */
export function endAutomaticAdmission({ document }: Pick<MemberContext, "document">): void {
  document.setAdmission(document.view().admission.mode === "closed" ? "closed" : "approve", null);
}
