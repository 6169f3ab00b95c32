import { revokePrefix } from "#control/monitors/rekey.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { type Condition, defineCondition, type MemberRef, type Subject } from "#health/condition.ts";
import { osdName, run, say, type Text } from "#health/text.ts";
import type { PeerId } from "#ids/ids.ts";
import { isOffline } from "#mesh/presence/presence-member.ts";
import { expelledBy } from "#node/member/admission/expulsions.ts";
import { type NamedMember, namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { leavingNow } from "#node/member/member-labels.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import { readFact } from "#state/document/fact-kind.ts";
import { foundDisksFact } from "./found-disks.ts";

export type KnowsDisks = KnowsMembers & { readonly cephView: Pick<MemberContext["cephView"], "osds"> };

/** Disks of the offline member `former` that are attached to the member `host`. OSDs are given by their numbers. */
export interface MovedDisks {
  readonly former: NamedMember;
  readonly host: NamedMember;
  /** The OSDs of `former` that are attached to `host`. */
  readonly found: readonly number[];
  /** The found OSDs that `host` has not adopted yet. */
  readonly unadopted: readonly number[];
  /** The OSDs of `former` that no other member has adopted, and that are not attached to `host`. */
  readonly missing: readonly number[];
  /** True if `host` is the machine that `former` was. */
  readonly isReinstalled: boolean;
}

export function isRevoked(
  { journal, document }: KnowsMembers,
  { id, handle }: Pick<NamedMember, "id" | "handle">,
): boolean {
  return expelledBy(journal.entries()).has(id) || document.view().settings[revokePrefix + handle] === id;
}

/**
 * Where the disks of offline members have appeared. A host counts as reinstalled if it has disks of a member that it has
 * never seen online, and either has that member's name, or has all of that member's disks and no others.
 */
export function movedDisks(cluster: KnowsDisks): MovedDisks[] {
  const { nodes } = cluster.document.view();
  if (!Object.values(nodes).some((facts) => readFact(foundDisksFact, facts) !== undefined)) return [];
  const members = namedMembers(cluster);
  const leaving = leavingNow(cluster);
  const purged = purgedOsds(cluster.journal.entries());
  const osdsOn = (peer: PeerId): NodeFacts["osds"] =>
    (nodes[peer]?.osds ?? []).filter(({ uuid }) => !purged.has(uuid));
  const has = (peer: PeerId, uuid: string): boolean => osdsOn(peer).some((osd) => osd.uuid === uuid);
  const namesOf = ({ id, name }: NamedMember): string[] => [name, nodes[id]?.name ?? name];
  const numbers = (osds: readonly { readonly osd: number }[]): number[] => osds.map(({ osd }) => osd);

  // If a host was reinstalled twice, its online identity comes first.
  const hosts = members
    .filter(({ id }) => leaving(id) === null)
    .sort((a, b) => Number(b.alive) - Number(a.alive));
  const all = hosts.flatMap((host) => {
    const reports = readFact(foundDisksFact, nodes[host.id]) ?? [];
    return reports.flatMap(({ member, osds, wasSeenOnline }): MovedDisks[] => {
      const former = members.find(({ id }) => id === member);
      if (former === undefined || !isOffline(presenceOf(cluster, former.id))) return [];
      if (isRevoked(cluster, former)) return [];
      const isElsewhere = (uuid: string): boolean =>
        members.some(({ id, alive }) => alive && id !== host.id && has(id, uuid));
      const had = osdsOn(former.id).filter(({ uuid }) => !isElsewhere(uuid));
      const found = had.filter(({ osd }) => osds.includes(osd));
      const unadopted = numbers(found.filter(({ uuid }) => !has(host.id, uuid)));
      // If such an OSD is up, the former member's Ceph still runs, and this host sees a copy of the disk.
      if (found.length === 0 || unadopted.some((osd) => cluster.cephView.osds?.get(osd)?.up)) return [];
      const missing = numbers(had.filter((osd) => !found.includes(osd)));
      const hasSameDisks =
        found.length === osdsOn(former.id).length &&
        osdsOn(host.id).every(({ uuid }) => has(former.id, uuid)) &&
        reports.every((other) => other.osds.every((osd) => osds.includes(osd)));
      const hasSameName = namesOf(host).some((name) => namesOf(former).includes(name));
      const isReinstalled = !wasSeenOnline && (hasSameName || hasSameDisks);
      return [{ former, host, found: numbers(found), unadopted, missing, isReinstalled }];
    });
  });
  const ranked = all.toSorted((a, b) => Number(b.isReinstalled) - Number(a.isReinstalled));
  return ranked.filter((one) => one === ranked.find(({ former }) => former.id === one.former.id));
}

const ref = ({ id, name }: NamedMember): MemberRef => ({ id, name });
const subject = ({ former }: MovedDisks): Subject => ({ member: ref(former) });

function osdNames(osds: readonly number[]): Text {
  return osds.map(osdName).reduce((list, name) => say`${list}, ${name}`);
}

const reinstalled = defineCondition<MovedDisks>({
  code: "HOST_REINSTALLED",
  severity: "warning",
  causes: ["VOTERS_NOT_RESTORED"],
  subject,
  problem: ({ former, host }) =>
    say`${former.name} was reinstalled${host.name === former.name ? "" : ` as ${host.name}`}. Take it back?`,
  advice: ({ former, missing }) => {
    const action = run("takeBack", { member: ref(former), missing });
    return missing.length === 0
      ? say`To restore its roles, settings and backups, and to use its disks again with their data, ${action}`
      : say`The {host|node} lacks ${osdNames(missing)}. Attach every disk that still works first. To restore the {host|node} without what it lacks, ${action}`;
  },
});

const beingTakenBack = defineCondition<MovedDisks>({
  code: "HOST_REINSTALLED",
  severity: "info",
  causes: ["VOTERS_NOT_RESTORED"],
  subject,
  problem: ({ former }) =>
    say`${former.name} was reinstalled, and the cluster is removing its former installation`,
});

const moved = defineCondition<MovedDisks>({
  code: "DISKS_MOVED",
  severity: "warning",
  subject,
  problem: ({ former, host, unadopted }) =>
    say`${former.name} does not answer, and ${host.name} now has ${osdNames(unadopted)} of ${former.name}`,
  advice: ({ host }) =>
    say`To use the moved disks with their data, on ${host.name} ${run("adoptDisks", { member: ref(host) })}`,
});

export function movedDiskConditions(cluster: KnowsMembers, all: readonly MovedDisks[]): Condition[] {
  return all.flatMap((one) => {
    const isAdopted = one.unadopted.length === 0;
    if (!one.isReinstalled) return isAdopted ? [] : moved.raise(one);
    const isUnderWay = isAdopted && leavingNow(cluster)(one.former.id) === "dead";
    return (isUnderWay ? beingTakenBack : reinstalled).raise(one);
  });
}
