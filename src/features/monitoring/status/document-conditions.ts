import type { Condition } from "../../../api/contract/health.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import { info, warning } from "./condition.ts";

const dayMs = 86_400_000;
/** A lost edit is a warning at first, and then a notice, because nothing clears it if the owner accepts the result. */
const lostEditMs = { warning: dayMs, notice: 30 * dayMs };
/** Catching up on a long history takes less than this, even on a slow machine. */
const differingMs = 5 * 60_000;

export function documentConditions({
  document,
  documentSync,
  journal,
  deps,
}: Pick<MemberContext, "document" | "documentSync" | "journal" | "deps">): Condition[] {
  const problems = document
    .problems()
    .map(({ path, text }) => warning("DOCUMENT_PROBLEM", `${path || "document"}: ${text}`));
  const lost = document.lostEdits().flatMap(({ text, noticedAt }) => {
    const ageMs = deps.now() - noticedAt;
    return ageMs > lostEditMs.notice ? [] : (ageMs > lostEditMs.warning ? info : warning)("EDIT_LOST", text);
  });
  const differing = documentSync.differing().flatMap(({ peer, forMs, reason }) => {
    const name = journal.members().get(peer)?.name;
    if (name === undefined || forMs < differingMs) return [];
    return warning(
      "DOCUMENT_DIFFERS",
      `this node and ${name} are connected, but cannot synchronise the cluster's shared configuration (${reason}), so a change on one does not reach the other; check the free space on both system disks, and that both run the same version`,
    );
  });
  return [...problems, ...lost, ...differing];
}
