import type { CephHealth } from "#api/contract/health.ts";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { hasGatewayProblem } from "#features/access/shares/report.ts";
import { openPermits } from "#features/cluster/permits/entries.ts";
import { placedServices } from "#features/cluster/services/redundancy.ts";
import { SystemDiskWatch } from "#features/cluster/services/system-disk/watch.ts";
import { surveyEntry } from "#features/lifecycle/recovery/lost-data/survey.ts";
import { targetsIn } from "#features/protection/backup/targets/stored-targets.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { recordedLosses } from "#features/storage/snapshots/lost-data.ts";
import type { Condition } from "#health/condition.ts";
import { publishedFault } from "#health/osd-faults.ts";
import { isUsedByOsd } from "#health/stored-sentences.ts";
import { inventories, namedMembers, osdHosts } from "#node/member/cluster-report.ts";
import { graceOf, graceSettings } from "#node/member/losses.ts";
import { installationOwner, maintainedOf } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { meshStatusOf } from "#node/mesh-status.ts";
import type { NodeContext } from "#node/node-context.ts";
import type { CephEvidence } from "./ceph-evidence.ts";
import type { DiskHealth, Incident } from "./contract.ts";
import { deriveIncidents } from "./derive.ts";
import { EvidenceWatch, type MemberEvidence } from "./evidence-watch.ts";
import type { DaemonExit, DiskFacts, IncidentFacts } from "./facts.ts";
import { noStart } from "./start-timer.ts";

/**
 * The incidents that this node knows of now. It only reads memory, so it needs no leader, quorum or monitor. A caller
 * that also reports the mesh status, the conditions or the health passes them, so that its report is consistent.
 */
export function currentIncidents(
  node: NodeContext,
  mesh: MeshStatus = meshStatusOf(node),
  conditions: readonly Condition[] = node.conditions(mesh),
  health: CephHealth | null = node.cluster?.cephView.health ?? null,
): Incident[] {
  const { member } = node.resident(EvidenceWatch);
  const cluster = member?.capacity.cluster;
  const disks = member && cluster ? diskFacts(cluster, member.evidence) : [];
  const { faults } = node.resident(SystemDiskWatch);
  const hasSuspects = disks.some(
    ({ reason, devices }) => reason !== null || devices.some(({ signs }) => signs?.length),
  );
  const losses = cluster ? recordedLosses(cluster) : [];
  const [target] = (cluster && losses.length > 0 ? targetsIn(cluster) : [])
    .filter(({ state }) => state.firstStoredAt ?? state.lastSuccessAt)
    .sort((a, b) => (b.state.lastSuccessAt ?? "").localeCompare(a.state.lastSuccessAt ?? ""));
  return deriveIncidents({
    now: node.now(),
    mesh,
    conditions,
    missingMonitors: (mesh.monitors && cluster?.monitors.counts?.missing) ?? [],
    health,
    details: member?.evidence.details(health?.checks ?? []) ?? {},
    quorum: cluster?.cephView.quorum ?? [],
    groupStates: cluster?.cephView.groupStates ?? [],
    snapshot: member?.capacity.snapshot ?? null,
    canHeal: member?.evidence.canHeal(member.downOsds) ?? null,
    rebuilds: member?.capacity.rebuilds ?? [],
    heldOsds: member?.evidence.heldOsds ?? [],
    recoveryProgressAt: member?.evidence.recoveryProgressAt ?? null,
    unavailableMs: member?.evidence.unavailableMs ?? 0,
    unservedMs: member?.evidence.unservedMs ?? 0,
    disks,
    formerCrashes: member?.evidence.formerCrashes ?? [],
    maintainedSince: new Map(
      mesh.members.flatMap(({ handle, maintenance }): [string, number][] => {
        const record = cluster && maintenance ? maintainedOf(cluster.document, handle) : null;
        return record === null || record.owner !== undefined ? [] : [[handle, Date.parse(record.at)]];
      }),
    ),
    installing: mesh.members.flatMap(({ handle, maintenance }) =>
      cluster && maintenance && maintainedOf(cluster.document, handle)?.owner === installationOwner
        ? handle
        : [],
    ),
    nooutHosts: member?.evidence.nooutHosts ?? [],
    // Parsing every member's inventory is the most expensive part, and a healthy cluster does not need it.
    spares: member && (hasSuspects || health?.status !== "HEALTH_OK") ? spares(member) : [],
    exits: cluster ? exits(cluster) : [],
    systemDiskFaults: faults.silent,
    voterDiskFaults: faults.voters,
    services: cluster ? placedServices(cluster) : [],
    delays: {
      markOut: member?.evidence.markOutSeconds ?? null,
      moveService: graceOf("service", cluster?.document.view().settings[graceSettings.service]),
    },
    shares: cluster && health?.status === "HEALTH_ERR" ? sharesOf(cluster.document.view().services) : [],
    hasGatewayProblem: () => cluster !== undefined && hasGatewayProblem(cluster),
    start: member?.startTimer.facts ?? noStart,
    unfound: cluster && surveyEntry.get(cluster.document.view().services),
    losses,
    backupTarget: target?.name,
    snap: node.settings.snap,
  });
}

/** Like the incidents, this is read from memory. */
export function currentDiskHealth(node: NodeContext): DiskHealth[] {
  const { member } = node.resident(EvidenceWatch);
  if (!member) return [];
  const { cluster } = member.capacity;
  const { health } = cluster.cephView;
  const present = meshStatusOf(node).members.filter(({ presence }) => presence === "alive");
  const ids = new Set(present.map(({ id }) => id));
  return diskFacts(cluster, member.evidence).map((disk) =>
    diskHealthOf(disk, ids, health !== null && health.answers !== false),
  );
}

/** The OSDs of the members, and those that only Ceph knows, as in an adopted cluster or during a replacement. */
function diskFacts(
  cluster: KnowsMembers & Pick<MemberContext, "cephView">,
  evidence: CephEvidence,
): DiskFacts[] {
  const { nodes, removals } = cluster.document.view();
  const hosts = osdHosts(cluster);
  const mapped = cluster.cephView.osds;
  const members = namedMembers(cluster);
  const restarting = openPermits(cluster)
    .filter(({ entry, member }) => entry.handed && members.some(({ id, alive }) => id === member && alive))
    .flatMap(({ scope }) => (scope.kind === "osd" ? scope.osd : []));
  const fromCeph = (osd: number): Pick<DiskFacts, "osd" | "map" | "downSince" | "damagedGroups"> => ({
    osd,
    map: mapped?.get(osd) ?? null,
    downSince: evidence.downSince(osd),
    damagedGroups: evidence.damagedGroups(osd),
  });
  const reported = members.flatMap(({ id, name }) =>
    (nodes[id]?.osds ?? [])
      .filter(({ uuid }) => hosts.get(uuid) === id)
      .map((published): DiskFacts => {
        const { osd, uuid, path, state = null, devices = [] } = published;
        const leaving = removals[uuid] !== undefined;
        return {
          ...fromCeph(osd),
          ...publishedFault(published),
          node: name,
          member: id,
          path,
          process: state,
          leaving,
          isRestarting: restarting.includes(osd),
          devices,
        };
      }),
  );
  const known = new Set(reported.map(({ osd }) => osd));
  const others = [...(mapped ?? [])]
    // An OSD without a host is being created.
    .flatMap(([osd, { host }]) => (known.has(osd) || host === null ? [] : [{ osd, host }]))
    .map(
      ({ osd, host }): DiskFacts => ({
        ...fromCeph(osd),
        node: members.find(({ handle }) => handle === host)?.name ?? host,
        member: members.find(({ handle }) => handle === host)?.id ?? null,
        path: null,
        process: null,
        reason: null,
        fault: null,
        leaving: false,
        devices: [],
      }),
    );
  return [...reported, ...others].sort((a, b) => a.osd - b.osd);
}

export function spares({ capacity, usedDisks }: MemberEvidence): IncidentFacts["spares"] {
  return inventories(capacity.cluster).flatMap(({ location: node, disks }) =>
    disks.flatMap(({ available, reasons, path, sizeBytes: bytes }) => {
      if (isUsedByOsd(reasons)) usedDisks.add(`${node} ${path}`);
      return available && !usedDisks.has(`${node} ${path}`) ? { node, path, bytes } : [];
    }),
  );
}

function exits(cluster: KnowsMembers): DaemonExit[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).flatMap(({ id, name }) => {
    const known = nodes[id]?.exits ?? [];
    return known.map((exit) => ({ ...exit, ...(exit.logLines && { error: null }), member: { id, name } }));
  });
}

/** `isCephAnswering` is false if the OSD map is only the last known one. `present` has the IDs of the members that answer. */
export function diskHealthOf(
  { osd, node, member, path, process, reason, logLines, map, leaving, devices }: DiskFacts,
  present: ReadonlySet<string>,
  isCephAnswering: boolean,
): DiskHealth {
  // What an absent member has reported may be out of date, so only Ceph can say whether its OSD is up.
  const isStopped = member !== null && present.has(member) && process !== null && process !== "running";
  const upInMap = isCephAnswering ? (map?.up ?? null) : null;
  return {
    osd,
    node,
    path,
    up: isStopped ? false : upInMap,
    leaving,
    reason,
    ...(logLines && { logLines }),
    devices: devices.map(({ role, name, model, serial, bytes, signs = [], hasSmart }) => ({
      role,
      name,
      model,
      serial,
      bytes,
      signs,
      ...(hasSmart !== undefined && { has_smart: hasSmart }),
    })),
  };
}
