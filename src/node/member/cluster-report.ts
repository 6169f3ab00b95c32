import { z } from "zod";
import {
  type ConfiguredDisk,
  type InventoryDisk,
  inventoryDisk,
  type NodeInventory,
} from "#api/contract/disks.ts";
import type {
  Admission,
  FormatStatus,
  MemberStatus,
  MeshStatus,
  MonitorCounts,
} from "#api/contract/mesh-status.ts";
import type { PeerId } from "#ids/ids.ts";
import { fingerprintWords } from "#mesh/identity/fingerprint.ts";
import type { AdmissionPlan } from "#mesh/membership/admission-facts.ts";
import { obstacleOf, planAdmission } from "#mesh/membership/admission-plan.ts";
import type { PresenceState } from "#mesh/presence/presence.ts";
import { isFounding } from "#state/document/admission-policy.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import { runningBuild } from "#version/build.ts";
import { conflictConditions, conflictRow } from "../conflicts.ts";
import { unfinishedUpdateOf } from "../installation/unfinished-fact.ts";
import { osdState } from "../osd-state.ts";
import { admissionFacts } from "./admission/admission-planner.ts";
import { withoutKnownClusters } from "./admission/known-clusters.ts";
import { fsidOf } from "./cluster-facts.ts";
import { formatOf, formatPlanOf } from "./formats/member-format.ts";
import { isMaintained, maintainedOf, rebootOwner } from "./maintained.ts";
import type { MemberContext } from "./member-context.ts";
import { leavingNow } from "./member-labels.ts";
import type { HasClocks, KnowsMembers, ReadsDocument } from "./member-roles.ts";
import { isStoppedVoter } from "./voting/stopped-voters.ts";

/**
 * The fields of the mesh status that describe this member's cluster. They are built from local state, without
 * contacting other nodes.
 */
export function clusterFacts(runtime: MemberContext): Omit<MeshStatus, "asOf" | "self"> {
  const { journal, options } = runtime;
  const admission = currentAdmissionPlan(runtime);
  const members = memberStatuses(runtime).map((member) =>
    member.presence !== "alive" && runtime.mesh.isOutdated(member.id as PeerId)
      ? { ...member, outdated: true }
      : member,
  );
  return {
    cluster: {
      id: options.cluster.id,
      name: options.cluster.name,
      fsid: fsidOf(journal.entries()),
      admission: admissionOf(runtime),
      format: formatStatus(runtime),
    },
    lease: leaseStatus(runtime),
    monitors: monitorsOf(runtime, members),
    members,
    pending: admission.pending
      .filter(({ stage }) => stage !== "denied")
      .map(({ id, name, address, fingerprint, windowOpen, seenBy, firstSeen, ...state }) => ({
        id,
        name,
        address,
        fingerprint,
        windowOpen,
        seenBy: [...seenBy],
        firstSeen,
        ...(obstacleOf(state) !== undefined && { obstacle: state.reason }),
      })),
    conflicts: conflictConditions(withoutKnownClusters(runtime, admission.conflicts), admission.pending).map(
      conflictRow,
    ),
  };
}

function formatStatus(runtime: MemberContext): FormatStatus | undefined {
  // A new member learns the cluster's format from the journal, which it may not have received yet.
  if (runtime.journal.head() === null) return undefined;
  return { inForce: formatOf(runtime), ...formatPlanOf(runtime) };
}

export function leaseStatus(
  runtime: Pick<MemberContext, "journal" | "quorum" | "voters">,
): MeshStatus["lease"] {
  const { holder, epoch, ok } = runtime.quorum.report();
  const { lostSince } = runtime.quorum;
  const head = runtime.journal.last();
  // The quorum is "none", and not "lost", on a new member that does not know the voters yet, and on a founder that has
  // no etcd yet.
  const quorum = runtime.voters().length === 0 || head === null ? "none" : ok ? "ok" : "lost";
  return {
    holder,
    epoch,
    quorum,
    ...(quorum === "lost" && lostSince !== null ? { lostSince: new Date(lostSince).toISOString() } : {}),
    lastDecision: head === null ? null : { number: head.revision, at: head.at },
  };
}

/** The status of every member, sorted by handle. */
export function memberStatuses(
  runtime: KnowsMembers & HasClocks & Pick<MemberContext, "presence" | "slowDisks" | "fullDisks">,
): MemberStatus[] {
  const { document, self, presence, deps, slowDisks, fullDisks } = runtime;
  const { nodes, labels } = document.view();
  const voters = runtime.voters();
  const states = presence.view();
  const timeOfDay = (steady: number | null): string | null =>
    steady === null ? null : new Date(Math.round(deps.now() - (deps.steadyNow() - steady))).toISOString();
  const leaving = leavingNow(runtime);
  const slowness = (id: PeerId): Pick<MemberStatus, "slowSystemDisk"> => {
    const slowSystemDisk = slowDisks.of(id);
    return slowSystemDisk && ["alive", "suspect"].includes(presenceOf(runtime, id)) ? { slowSystemDisk } : {};
  };
  const builds = (id: PeerId): Pick<MemberStatus, "build" | "lastBuild" | "previousBuild"> => {
    const build = id === self ? runningBuild : (nodes[id]?.build ?? null);
    if (build !== null && !isAlive(runtime, id)) return { build: null, lastBuild: build };
    const previousBuild = unfinishedUpdateOf(nodes[id])?.previous_build;
    return { build, ...(previousBuild !== undefined && { previousBuild }) };
  };
  const members = namedMembers(runtime).sort((a, b) => (a.handle < b.handle ? -1 : 1));
  return members.map(({ id, name, handle }) => ({
    id,
    name,
    handle,
    addresses: nodes[id]?.addresses ?? [],
    presence: presenceOf(runtime, id),
    lastSeen: timeOfDay(id === self ? deps.steadyNow() : (states.get(id)?.lastSeen ?? null)),
    ...builds(id),
    voter: voters.includes(id),
    ...(isStoppedVoter(runtime, id) && { notVoting: true }),
    ...(voters.includes(id) && isAlive(runtime, id) && fullDisks.has(id) && { systemDiskFull: true }),
    ...slowness(id),
    services: nodes[id]?.services ?? [],
    zone: labels[id]?.zone ?? null,
    maintenance: isMaintained(runtime, handle),
    ...(maintainedOf(runtime.document, handle)?.owner === rebootOwner && { rebooting: true as const }),
    leaving: leaving(id) !== null,
  }));
}

/** The actual and the desired numbers of monitors; null while the monitors do not answer. */
function monitorsOf(
  { monitors, cephView }: Pick<MemberContext, "cephView" | "monitors">,
  members: readonly { readonly name: string; readonly handle: string }[],
): MonitorCounts | null {
  const counted = cephView.answers ? cephView.health?.monitors : undefined;
  const { counts } = monitors;
  if (counted === undefined || counts === null) return null;
  const missing = counts.missing.map(
    (handle) => members.find((one) => one.handle === handle)?.name ?? handle,
  );
  return { wanted: counts.wanted, total: counted.total, inQuorum: counted.inQuorum, missing };
}

/** The admission plan for the nodes in the members' lobbies, including denied nodes. */
export function currentAdmissionPlan(runtime: Parameters<typeof admissionFacts>[0]): AdmissionPlan {
  return planAdmission({ ...admissionFacts(runtime), outcomes: new Map(), refusals: new Map() });
}

export function admissionOf(runtime: ReadsDocument): Admission {
  const { admission } = runtime.document.view();
  return {
    mode: admission.mode,
    until: admission.until,
    ...(admission.mode === "auto" && isFounding(admission) && { isFounding: true }),
  };
}

/** A member with the names by which an operator can refer to it. */
export interface NamedMember {
  readonly id: PeerId;
  readonly name: string;
  readonly handle: string;
  readonly alive: boolean;
}

export function namedMembers(runtime: KnowsMembers): NamedMember[] {
  const { labels, nodes } = runtime.document.view();
  return [...runtime.journal.members()].map(([id, member]) => ({
    id,
    name: labels[id]?.name ?? nodes[id]?.name ?? member.name,
    handle: member.handle,
    alive: isAlive(runtime, id),
  }));
}

/**
 * A member whose presence is not known yet, as after this daemon's start, counts as `suspect` and not as
 * `failed`.
 */
export function presenceOf({ self, presence }: KnowsMembers, peer: PeerId): PresenceState {
  return peer === self ? "alive" : (presence.stateOf(peer) ?? "suspect");
}

export function isAlive(runtime: KnowsMembers, peer: PeerId): boolean {
  return presenceOf(runtime, peer) === "alive";
}

export function memberById(runtime: KnowsMembers, peer?: string | null): NamedMember | undefined {
  return namedMembers(runtime).find(({ id }) => id === peer);
}

export function memberName(runtime: KnowsMembers, peer: PeerId): string {
  return memberById(runtime, peer)?.name ?? peer;
}

/** The members' names, by handle. Ceph knows a member only by its handle. */
export function namesByHandle(runtime: KnowsMembers): Map<string, string> {
  return new Map(namedMembers(runtime).map(({ handle, name }) => [handle, name]));
}

/**
 * The facts that the members have published. The document can also hold the facts of an identity that was never a
 * member, because earlier versions ran a member with a new key if its key was lost. An online peer counts as a member,
 * because this node's copy of the journal may be behind.
 */
export function memberFacts(runtime: KnowsMembers): [PeerId, NodeFacts][] {
  return (Object.entries(runtime.document.view().nodes) as [PeerId, NodeFacts][]).filter(
    ([peer]) => isAlive(runtime, peer) || runtime.journal.members().has(peer),
  );
}

/** The OSDs of all members. Each state combines the host's published facts with Ceph's status. */
export function configuredDisks(runtime: KnowsMembers & Pick<MemberContext, "cephView">): ConfiguredDisk[] {
  const { labels, removals } = runtime.document.view();
  const hosts = osdHosts(runtime);
  const seen = runtime.cephView.osds;
  return memberFacts(runtime)
    .flatMap(([peer, facts]) =>
      facts.osds
        .filter(({ uuid }) => hosts.get(uuid) === peer)
        .map(({ osd, uuid, path, state, reason, separated, encrypted, unencrypted }) => {
          const location = labels[peer]?.name ?? facts.name;
          const reported = {
            ...(state === undefined ? {} : { state }),
            ...(reason === undefined ? {} : { reason, ...separated }),
          };
          const alive = isAlive(runtime, peer);
          const leaving = removals[uuid] !== undefined;
          return {
            ...{ osd, path, location },
            ...(encrypted && { encrypted }),
            ...(seen?.get(osd)?.awaitsZone && { awaitsZone: true }),
            ...(unencrypted && { unencrypted: [...unencrypted] }),
            ...osdState({
              reported,
              host: location,
              alive,
              leaving,
              seen: seen === null ? null : seen.get(osd),
            }),
          };
        }),
    )
    .sort((a, b) => a.osd - b.osd);
}

/** The OSDs of one member. A loop over all members should compute `hosts` once. */
export function osdsOf(
  runtime: KnowsMembers,
  peer: PeerId,
  hosts: ReadonlyMap<string, PeerId> = osdHosts(runtime),
): NodeFacts["osds"] {
  return (runtime.document.view().nodes[peer]?.osds ?? []).filter(({ uuid }) => hosts.get(uuid) === peer);
}

/**
 * The host of each OSD, by the OSD's UUID. Two members can list the same OSD after its disk was moved. In that case an
 * online member wins over an offline member. If both are online or both are offline, the member that published its
 * facts more recently wins.
 */
export function osdHosts(runtime: KnowsMembers): Map<string, PeerId> {
  const byRank = memberFacts(runtime)
    .map(([peer, { osds, updatedAt }]) => ({ peer, osds, rank: `${isAlive(runtime, peer)} ${updatedAt}` }))
    .sort((a, b) => (a.rank < b.rank ? -1 : Number(a.rank > b.rank)));
  return new Map(byRank.flatMap(({ peer, osds }) => osds.map(({ uuid }) => [uuid, peer] as const)));
}

/** Invalid entries are skipped individually, so that they do not hide the other disks. */
const knownDisks = z
  .array(z.unknown())
  .max(2048)
  .transform((disks) => disks.flatMap((disk) => inventoryDisk.safeParse(disk).data ?? []));

/** The disks that each member last published. */
export function inventories(runtime: KnowsMembers): NodeInventory[] {
  const { labels } = runtime.document.view();
  return memberFacts(runtime)
    .map(([peer, facts]) => {
      const location = labels[peer]?.name ?? facts.name;
      // While a member is offline, it is unknown which of its disks are empty.
      const unknown = { available: false, wipeable: false, reasons: [`${location} does not answer`] };
      const read = (published: unknown): InventoryDisk[] => {
        const disks = knownDisks.safeParse(published).data ?? [];
        return isAlive(runtime, peer) ? disks : disks.map((disk) => ({ ...disk, ...unknown }));
      };
      return {
        ...{ location, asOf: facts.updatedAt },
        ...unknownHealthOf(facts),
        disks: read(facts.disks),
        ...(facts.partitions && { partitions: read(facts.partitions) }),
      };
    })
    .sort((a, b) => (a.location < b.location ? -1 : 1));
}

/** The part of a member's inventory that names its disks without recent SMART data. */
export function unknownHealthOf(facts: NodeFacts | undefined): Pick<NodeInventory, "unknownHealth"> {
  const disks = [...(facts?.osds ?? []).flatMap(({ devices = [] }) => devices), ...(facts?.otherDisks ?? [])];
  const names = disks.flatMap(({ name, hasSmart }) => (hasSmart === false ? name : []));
  return names.length === 0 ? {} : { unknownHealth: [...new Set(names)] };
}

/** The fingerprint words that both the node and the cluster display, for an operator to compare. */
export function memberFingerprint(runtime: Pick<MemberContext, "options">, peer: PeerId): string {
  return fingerprintWords(runtime.options.cluster.publicKey, peer);
}
