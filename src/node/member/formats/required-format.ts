import { formatInForce } from "#state/journal/format.ts";
import type { ReadsJournal, UsesLocalStore } from "../member-roles.ts";
import { formatOf } from "./member-format.ts";

/**
 * The format that a node must support to join the cluster. An open decision to switch formats counts as done, because
 * the leader may already have checked the members' versions, and would not notice an older node that joined afterwards.
 */
export function requiredFormat(member: ReadsJournal & UsesLocalStore): number {
  return Math.max(formatOf(member), formatInForce(member.journal.entries(), { includeOpen: true }));
}
