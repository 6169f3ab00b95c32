import { quorumSize } from "#ceph/plan/quorum.ts";
import { configuredBudget } from "#features/cluster/memory/budget-setting.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { isAlive, type NamedMember, namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import type { KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import { electorateOf, votersSetting } from "#node/member/voting/electorate.ts";
import { countedTypes } from "#node/services/service-entries.ts";

const settingsLost = defineCondition<{ member: MemberRef; missing: readonly string[]; hasDisks: boolean }>({
  code: "SETTINGS_NOT_RESTORED",
  severity: "warning",
  problem: ({ member, missing }) =>
    say`${member.name} has the name of a failed {member|node}, but not its settings (${missing.join(", ")})`,
  advice: ({ member: { id, name }, hasDisks }) =>
    hasDisks
      ? say`if it has that {member|node}'s disks, on ${name} ${run("adoptDisks", { member: { id, name } })}`
      : say`to keep these settings, set them again before you remove the failed {member|node}`,
});

const votersLost = defineCondition<readonly string[]>({
  code: "VOTERS_NOT_RESTORED",
  severity: "warning",
  problem: say`the setting ${votersSetting} names {members|nodes} that were reinstalled or removed, so the cluster has too few voters and monitors`,
  advice: (handles) =>
    say`to name the {members|nodes} that may vote now, on a voter ${run("setVoters", { handles })}`,
});

/** The types of the daemons that an operator can enable or disable on named members. */
export function pinnableTypes({ deps }: KnowsServices): string[] {
  return [...countedTypes, ...deps.cephNode.kinds.services.map(({ type }) => type)];
}

/** What an operator has set for one member, by a key that is the same for all members, in words. */
export function hostSettings(
  cluster: KnowsMembers & KnowsServices,
  { id, handle }: NamedMember,
): Map<string, string> {
  const { labels, settings, services } = cluster.document.view();
  const found = new Map<string, string>();
  const [zone, budget] = [labels[id]?.zone, configuredBudget(settings, handle)];
  if (zone !== undefined) found.set("zone", `the zone ${zone}`);
  if (budget !== null) found.set("budget", `the memory budget of ${formatBytes(budget)}`);
  for (const type of pinnableTypes(cluster)) {
    if (JSON.stringify(services[type] ?? null).includes(id))
      found.set(type, `the choice of whether it runs ${type}`);
  }
  return found;
}

/** Reports the settings that a reinstalled host has not got back. They are forgotten together with its former member. */
export function lostSettingConditions(
  cluster: KnowsMembers & KnowsServices,
  hasFoundDisks: (member: string) => boolean = () => false,
): Condition[] {
  const members = namedMembers(cluster);
  const conditions = members.flatMap((former) => {
    const successor = members.find(({ name, alive }) => alive && name === former.name);
    if (former.alive || successor === undefined || hasFoundDisks(former.id)) return [];
    const own = hostSettings(cluster, successor);
    const missing = [...hostSettings(cluster, former)].flatMap(([key, text]) => (own.has(key) ? [] : text));
    if (missing.length === 0) return [];
    return settingsLost.raise({
      member: successor,
      missing,
      hasDisks: osdsOf(cluster, former.id).length > 0,
    });
  });
  return [...conditions, ...lostVoterConditions(cluster, members)];
}

/** The setting `voters` names identities, so it bars a reinstalled host until a voter allows that host again. */
function lostVoterConditions(cluster: KnowsMembers, members: readonly NamedMember[]): Condition[] {
  const electorate = electorateOf(cluster.journal.entries());
  if (electorate === null) return [];
  const isReplaced = (member: NamedMember): boolean =>
    !isAlive(cluster, member.id) && members.some(({ name, alive }) => alive && name === member.name);
  const present = members.filter((member) => !isReplaced(member));
  const allowed = present.filter(({ id }) => electorate.has(id)).map(({ handle }) => handle);
  const needed = Math.min(electorate.size, quorumSize(present.length));
  if (allowed.length >= needed) return [];
  return [votersLost.raise([...allowed, ...Array.from({ length: needed - allowed.length }, () => "NODE")])];
}
