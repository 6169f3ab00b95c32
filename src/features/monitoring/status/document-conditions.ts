import { type Condition, defineCondition } from "#health/condition.ts";
import { say, thisNode } from "#health/text.ts";
import type { MemberContext } from "#node/member/member-context.ts";

const dayMs = 86_400_000;
/** A lost edit is a warning at first, and then a notice, because nothing clears it if the owner accepts the result. */
const lostEditMs = { warning: dayMs, notice: 30 * dayMs };

const documentProblem = defineCondition<{ path: string; text: string }>({
  code: "DOCUMENT_PROBLEM",
  severity: "warning",
  problem: ({ path, text }) => say`${path || "document"}: ${text}`,
  advice: say`check that all {members|nodes} run the same version, and make that setting again`,
});

const editLost = defineCondition<{ text: string; ageMs: number }>({
  code: "EDIT_LOST",
  severity: ({ ageMs }) => (ageMs > lostEditMs.warning ? "info" : "warning"),
  problem: ({ text }) => say`${text}`,
  advice: say`If you still want such a change, make it again. Otherwise this warning ends by itself after a day`,
});

const documentDiffers = defineCondition<{ name: string; reason: string }>({
  code: "DOCUMENT_DIFFERS",
  severity: "warning",
  isLocal: true,
  // Catching up on a long history takes less than this, even on a slow machine.
  delayMs: 5 * 60_000,
  problem: ({ name, reason }) =>
    say`${thisNode} and ${name} are connected, but cannot synchronise the cluster's shared configuration (${reason}), so a change on one does not reach the other`,
  advice: say`check the free space on both system disks, and that both run the same version`,
});

export function documentConditions({
  document,
  documentSync,
  journal,
  deps,
}: Pick<MemberContext, "document" | "documentSync" | "journal" | "deps">): Condition[] {
  const problems = document.problems().map(documentProblem.raise);
  const lost = document.lostEdits().flatMap(({ text, noticedAt }) => {
    const ageMs = deps.now() - noticedAt;
    return ageMs > lostEditMs.notice ? [] : editLost.raise({ text, ageMs });
  });
  const differing = documentSync.differing().flatMap(({ peer, forMs, reason }) => {
    const name = journal.members().get(peer)?.name;
    return name === undefined ? [] : documentDiffers.raiseAfter(forMs, { name, reason });
  });
  return [...problems, ...lost, ...differing];
}
