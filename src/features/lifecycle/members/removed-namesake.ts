import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { declaredDeadReason } from "#health/stored-sentences.ts";
import type { NamedMember } from "#node/member/cluster-report.ts";
import type { HasClocks, KnowsMembers } from "#node/member/member-roles.ts";
import { admitKind, changesMembers } from "#state/journal/members.ts";

const memberChange = z.object({
  peer: z.string(),
  name: z.string().optional(),
  reason: z.string().optional(),
});
/** After this time, the name means the successor, which can fail in its turn. */
const repetitionMs = 7 * 86_400_000;

/**
 * `--dead` and `--force` select the dead one of two namesakes, so a repetition would select the reinstalled
 * host. Throws AMBIGUOUS_NODE if `text` is the name of `member`, and the last removed member of that name was dead.
 */
export function refuseRemovedNamesake(
  cluster: KnowsMembers & HasClocks,
  text: string,
  member: NamedMember,
  flag: "--dead" | "--force",
): void {
  const name = member.name.toLowerCase();
  if (text.toLowerCase() !== name) return;
  const changes = cluster.journal
    .entries()
    .filter(changesMembers)
    .map(({ kind, body, openedAt }) => ({
      isAdmission: kind === admitKind,
      openedAt,
      ...memberChange.safeParse(body).data,
    }));
  const admission = changes.findLastIndex(({ peer }) => peer === member.id);
  // The journal has only the names that hosts had when they joined.
  const names = [name, changes[admission]?.name?.toLowerCase()];
  const namesakes = changes
    .filter((one) => one.isAdmission && one.name !== undefined && names.includes(one.name.toLowerCase()))
    .map(({ peer }) => peer);
  const removal = changes.findLastIndex(({ isAdmission, peer }) => !isAdmission && namesakes.includes(peer));
  const last = changes[removal];
  if (last?.reason !== declaredDeadReason || cluster.deps.now() - Date.parse(last.openedAt) > repetitionMs)
    return;
  // The charm removes its own node in this way. A node that joined later cannot have run the first command.
  if (member.id === cluster.self && admission > removal) return;
  // MicroCloud shows only the message, so the command is not in the hint.
  throw new MicrocephError(
    "AMBIGUOUS_NODE",
    // No button: the page names a member by its ID.
    `the failed member ${member.name} has already been removed, and another installation has that name now. To remove that member too, run \`microceph cluster remove ${member.id} ${flag}\``,
    { hint: "Nothing was changed.", data: { node: text } },
  );
}
