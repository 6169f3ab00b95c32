import type { CallOptions, CephCommands, MdsStat } from "#ceph/command/commands.ts";
import type { ProposedChange } from "#ceph/placement/gate.ts";
import { majorityOf, type Roles } from "#ceph/placement/roles.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { quorumSize } from "#ceph/plan/quorum.ts";
import { bestQuorum } from "#ceph/plan/quorum-zones.ts";
import { rackOf } from "#ceph/plan/topology.ts";
import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { countedSpec } from "#control/services/counted-spec.ts";
import type { PeerId } from "#ids/ids.ts";
import type { MemberContext } from "./member-context.ts";
import { leavingNow } from "./member-labels.ts";
import type { KnowsMembers } from "./member-roles.ts";
import { electorateOf } from "./voting/electorate.ts";

/** A change that an operator has requested: the removal of a member, or a new zone for a member. */
export interface MemberChange {
  readonly leaving?: PeerId;
  readonly zone?: { readonly peer: PeerId; readonly zone: string | null };
}

/** How many metadata servers the file systems need: one for each rank. */
export function ranksOf({ fileSystems, active }: Pick<MdsStat, "fileSystems" | "active">): number {
  return Math.max(fileSystems.length, active.length);
}

/** The number of file systems as this node last saw it, without asking Ceph. */
export function fileSystemCount({ cephView }: Pick<MemberContext, "cephView">): number {
  return cephView.maps.pools.filter(({ holdsMetadata }) => holdsMetadata).length;
}

/** The metadata servers that run and the number that is needed. Ceph is asked only if a pool belongs to a file system. */
export async function readMetadataServers(
  ceph: Pick<CephCommands, "mdsStat">,
  { pools }: PlacementSnapshot,
  call: CallOptions,
): Promise<Roles["metadataServers"]> {
  if (!pools.some(({ applications }) => applications.includes("cephfs"))) return { hosts: [], needed: 0 };
  const stat = await ceph.mdsStat(call);
  return { hosts: [...stat.active, ...stat.standby], needed: ranksOf(stat) };
}

/**
 * The hosts on which the leader would place monitors and metadata servers, before and after a change of the
 * members. Undefined for an adopted Ceph, whose daemons the leader does not place.
 */
export function expectedRoles(
  cluster: KnowsMembers,
  ranks: number,
  change: MemberChange = {},
): ProposedChange["roles"] {
  if (isGuest(cluster.journal.entries())) return undefined;
  return { before: rolesAfter(cluster, ranks, {}), after: rolesAfter(cluster, ranks, change) };
}

function rolesAfter(cluster: KnowsMembers, ranks: number, change: MemberChange): Roles {
  const { labels, services } = cluster.document.view();
  const entries = cluster.journal.entries();
  const leaving = leavingNow(cluster);
  const [mon, mds] = [countedSpec("mon", services), countedSpec("mds", services)];
  const members = [...cluster.journal.members()]
    .filter(([peer]) => peer !== change.leaving && leaving(peer) === null)
    .map(([peer, { handle }], admitted) => ({
      peer,
      handle,
      admitted,
      zone: change.zone?.peer === peer ? change.zone.zone : (labels[peer]?.zone ?? null),
      rolePreference: mon.targets.includes(peer) ? ("preferred" as const) : null,
    }));
  const electorate = electorateOf(entries);
  const electable = members.filter(({ peer }) => electorate?.has(peer) ?? true);
  const willing = electable.filter(({ peer }) => !mon.off.includes(peer));
  const target = quorumSize(members.length);
  const present = { voters: cluster.voters(), monitors: decidedMonitors(entries) };
  const monitors = bestQuorum(willing.length >= target ? willing : electable, target, present);
  return {
    monitors: { hosts: monitors.map(({ handle }) => handle), needed: majorityOf(monitors.length) },
    // All eligible hosts are listed, because the leader keeps adding metadata servers on these hosts until enough
    // servers would survive the loss of one host or zone.
    metadataServers: {
      hosts: members.filter(({ peer }) => !mds.off.includes(peer)).map(({ handle }) => handle),
      needed: ranks,
    },
    racks: new Map(members.flatMap(({ handle, zone }) => (zone === null ? [] : [[handle, rackOf(zone)]]))),
  };
}
