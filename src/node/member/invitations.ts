import type { PeerId } from "../../ids/ids.ts";
import type { MemberContext } from "./member-context.ts";
import type { ReadsJournal } from "./member-roles.ts";

/**
 * Take back the join tokens and approvals that have admitted nobody yet, where `isVoid` says so of the member that wrote
 * them. A member can compute its tokens again from its own key, and would come back by one under another identity.
 */
export function withdrawInvitations(
  { document, journal }: ReadsJournal & Pick<MemberContext, "document">,
  isVoid: (author: PeerId) => boolean,
): void {
  const { tokens, approvals } = document.view();
  const hasJoined = (peer: PeerId): boolean => journal.members().has(peer) || journal.tombstones().has(peer);
  for (const [id, words] of Object.entries(tokens)) {
    if (!words.some(({ by }) => isVoid(by))) continue;
    if (!words.some(({ used }) => used !== null && hasJoined(used.peer))) document.setToken(id, null);
  }
  for (const [key, { verdict, by }] of Object.entries(approvals)) {
    const peer = key as PeerId;
    if (verdict === "approve" && isVoid(by) && !hasJoined(peer)) document.forgetApproval(peer);
  }
}

/** Switch `auto` admission to `approve`. Otherwise a revoked machine could reset itself and be admitted as a new node. */
export function endAutomaticAdmission({ document }: Pick<MemberContext, "document">): void {
  if (document.view().admission.mode === "auto") document.setAdmission("approve", null);
}
