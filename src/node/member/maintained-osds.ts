import { shellWord } from "#ids/shell-word.ts";
import { namedMembers, osdsOf } from "./cluster-report.ts";
import { isMaintained } from "./maintained.ts";
import type { KnowsMembers } from "./member-roles.ts";

/**
 * The members in maintenance, and their OSDs. Safety checks treat them as offline, because they may be switched
 * off at any time.
 */
export interface InMaintenance {
  readonly members: readonly { readonly name: string; readonly handle: string }[];
  readonly osds: readonly number[];
}

export function inMaintenance(cluster: KnowsMembers): InMaintenance {
  const members = namedMembers(cluster).filter(({ handle }) => isMaintained(cluster, handle));
  return { members, osds: members.flatMap(({ id }) => osdsOf(cluster, id).map(({ osd }) => osd)) };
}

/**
 * A sentence for the error message of a failed safety check. It explains that members in maintenance count as offline.
 * Empty if no member is in maintenance.
 */
export function maintenanceNote({ members }: InMaintenance): string {
  const [first] = members;
  if (first === undefined) return "";
  const names = members.map(({ name }) => name).join(" and ");
  return `. A host in maintenance counts as off (${names}); to end the maintenance, run \`microceph cluster maintenance exit ${members.length === 1 ? shellWord(first.name) : "NODE"}\``;
}
