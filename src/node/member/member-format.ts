import { foundKind } from "../../control/monitors/origin.ts";
import { messageOf } from "../../errors/microceph-error.ts";
import { unseenMs } from "../../mesh/membership/admission-plan.ts";
import { formatInForce } from "../../state/journal/format.ts";
import { admitKind } from "../../state/journal/members.ts";
import { initialFormat, newestFormat } from "../../version/formats.ts";
import { foundingOf } from "./cluster-facts.ts";
import { type FormatPlan, formatSetting, planFormat } from "./format-plan.ts";
import type { MemberContext } from "./member-context.ts";
import type { HasClocks, KnowsMembers, ReadsJournal, UsesLocalStore, WritesLog } from "./member-roles.ts";

/**
 * The format that this member uses. Unlike the journal's format it never decreases, not even when the cluster is
 * restored from a backup that was made before a switch.
 */
export function formatOf({ journal, deps }: ReadsJournal & UsesLocalStore): number {
  return Math.max(formatInForce(journal.entries()), deps.store.requiredFormat());
}

/** Prevents versions that lack this member's format from connecting to this member and from opening its local state. */
export function enforceFormat(
  member: ReadsJournal & UsesLocalStore & WritesLog & Pick<MemberContext, "mesh">,
): void {
  const format = formatOf(member);
  member.mesh.requireFormat(format);
  try {
    // The stored format is capped at what this version supports, so that an outdated version can still start
    // itself and Ceph.
    member.deps.store.requireFormat(Math.min(format, newestFormat));
  } catch (error) {
    member.deps.log.warn({ format, error: messageOf(error) }, "could not store the cluster's format yet");
  }
}

/** Whether the cluster can switch to the next format, from this member's own knowledge. */
export function formatPlanOf(member: KnowsMembers & HasClocks): FormatPlan {
  const { journal, document, presence, self } = member;
  const { nodes, labels, settings } = document.view();
  return planFormat({
    inForce: formatInForce(journal.entries()),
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

/** The nodes that agreed to create the cluster count as joining before their admissions are opened. */
function isAdmitting({ journal, self, deps }: KnowsMembers & HasClocks): boolean {
  const entries = journal.entries();
  if (!journal.members().has(self)) return true;
  if (entries.some(({ kind, state }) => kind === admitKind && state === "open")) return true;
  const foundedAt = Date.parse(entries.find(({ kind }) => kind === foundKind)?.openedAt ?? "");
  const isNew = Math.abs(deps.now() - foundedAt) < unseenMs;
  const acceptors = foundingOf(entries)?.acceptors ?? [];
  return isNew && acceptors.some((peer) => !journal.members().has(peer) && !journal.tombstones().has(peer));
}
