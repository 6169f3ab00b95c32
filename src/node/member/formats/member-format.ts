import { foundKind } from "#control/monitors/origin.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { unseenMs } from "#mesh/membership/admission-plan.ts";
import { formatInForce } from "#state/journal/format.ts";
import { admitKind } from "#state/journal/members.ts";
import { initialFormat, newestFormat, oldestFormat } from "#version/formats.ts";
import { foundingOf } from "../cluster-facts.ts";
import type { MemberContext } from "../member-context.ts";
import type { HasClocks, KnowsMembers, ReadsJournal, UsesLocalStore, WritesLog } from "../member-roles.ts";
import { type FormatPlan, formatSetting, planFormat } from "./format-plan.ts";

/**
 * The format that this member uses. The format in the journal goes down if the cluster is restored from a backup that
 * was made before a format switch. The member's own format never goes down, and is at least `oldestFormat`.
 */
export function formatOf({ journal, deps }: ReadsJournal & UsesLocalStore): number {
  return Math.max(oldestFormat, formatInForce(journal.entries()), deps.store.requiredFormat());
}

/** Throws MEMBERS_NOT_UPGRADED. `subject` names what needs the format, such as "a recycle bin". */
export function requireFormat(inForce: number, needed: number, subject: string): void {
  if (inForce >= needed) return;
  throw new MicrocephError(
    "MEMBERS_NOT_UPGRADED",
    `${subject} needs the cluster's format ${needed}, but the cluster uses format ${inForce}`,
    { hint: "Run `microceph mesh status` to see what the switch of the format is waiting for." },
  );
}

/**
 * Locks out versions of microcephd that do not support this member's format. Such a version can neither connect to this
 * member nor open this member's local store.
 */
export function enforceFormat(
  member: ReadsJournal & UsesLocalStore & WritesLog & Pick<MemberContext, "mesh">,
): void {
  const format = formatOf(member);
  member.mesh.requireFormat(format);
  try {
    // The local store records the format that a version must support to open it. Never record a format newer than this
    // version supports. If this version is older than the cluster's format, it would otherwise be unable to open its
    // own store, and could start neither itself nor Ceph.
    member.deps.store.requireFormat(Math.min(format, newestFormat));
  } catch (error) {
    member.deps.log.warn({ format, error: messageOf(error) }, "could not store the cluster's format yet");
  }
}

/** Whether the cluster can switch to the next format, from this member's own knowledge. */
export function formatPlanOf(member: KnowsMembers & HasClocks & UsesLocalStore): FormatPlan {
  const { journal, document, presence, self } = member;
  const { nodes, labels, settings } = document.view();
  return planFormat({
    inForce: formatOf(member),
    newest: newestFormat,
    hold: settings[formatSetting],
    members: [...journal.members()].map(([peer, { name }]) => ({
      name: labels[peer]?.name ?? nodes[peer]?.name ?? name,
      isOnline: peer === self || presence.stateOf(peer) === "alive",
      format: peer === self ? newestFormat : (nodes[peer]?.format ?? initialFormat),
    })),
    isAdmitting: isAdmitting(member),
  });
}

/**
 * Whether a node is being admitted. Just after the cluster is created, the nodes that agreed to form the cluster count
 * too, even before the leader has opened their admissions.
 */
function isAdmitting({ journal, self, deps }: KnowsMembers & HasClocks): boolean {
  const entries = journal.entries();
  if (!journal.members().has(self)) return true;
  if (entries.some(({ kind, state }) => kind === admitKind && state === "open")) return true;
  const foundedAt = Date.parse(entries.find(({ kind }) => kind === foundKind)?.openedAt ?? "");
  const isNew = Math.abs(deps.now() - foundedAt) < unseenMs;
  const acceptors = foundingOf(entries)?.acceptors ?? [];
  return isNew && acceptors.some((peer) => !journal.members().has(peer) && !journal.tombstones().has(peer));
}
