import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import type { Change } from "#ceph/placement/changes.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import { judgeChange, predictor } from "#ceph/placement/gate.ts";
import { hostGroupTypes, locationFor, placeChange } from "#ceph/placement/host-place.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { awaitingZone, type HostLocation, isOurParent } from "#ceph/plan/topology.ts";
import { defaultRuleName } from "#control/crush/pool-layout.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { shellWord } from "#ids/shell-word.ts";
import { memberById } from "#node/member/cluster-report.ts";
import type { KnowsMembers, PredictsPlacement, RunsCephCommands } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";

export type HostCluster = KnowsMembers & PredictsPlacement & RunsCephCommands;

/** A disk that is about to become an OSD of this node. */
export interface JoiningDisk {
  readonly sizeBytes: number;
  readonly deviceClass?: string;
  /** As in `OsdFacts`. */
  readonly disks?: readonly string[];
}

/** Where this node's bucket has to be moved before an OSD starts, and what the operator should know. */
export interface HostPlan {
  readonly location: HostLocation | null;
  readonly warnings: readonly string[];
}

/** An OSD places itself directly below the root unless its host has a bucket. Changes nothing. Throws ZONE_NEEDED. */
export async function planHostPlace(
  cluster: HostCluster,
  snapshot: PlacementSnapshot,
  disks: readonly JoiningDisk[],
  call: CallOptions,
): Promise<HostPlan> {
  if (isGuest(cluster.journal.entries())) return { location: null, warnings: [] };
  const host = cluster.handle;
  const zone = cluster.document.view().labels[cluster.self]?.zone ?? null;
  const defaultRule = await defaultRuleName(commandsOf(cluster), call);
  const [domain] = hostGroupTypes(snapshot, defaultRule);
  const name = shellWord(memberById(cluster, cluster.self)?.name ?? host);
  const usesZones = domain === undefined || domain === "rack";
  // No button: the page cannot set a zone.
  const command = usesZones
    ? `microceph cluster zone set ${name} ${zone ?? "ZONE"} --yes`
    : `ceph osd crush move ${host} ${domain}=NAME`;
  const choose = usesZones && zone === null ? "replace ZONE with the name of its zone and " : "";
  const waits =
    usesZones && zone !== null
      ? `${name} has not been moved to the zone ${zone} yet, so its disks store no data; if that lasts, run: ${command}`
      : `${name} is in no ${domain ?? "zone"}, so its disks store no data yet; to use them, ${choose}run: ${command}`;
  const location = locationFor(snapshot, { host, zone, defaultRule });
  if (location !== null) return { location, warnings: location === awaitingZone ? [waits] : [] };

  const tree = new CrushTree(snapshot.crush);
  const [id = 0, own] = [
    snapshot.crush.buckets.find((bucket) => bucket.name === host)?.id,
    tree.osdsIn(host),
  ];
  if (tree.above(id, "root") === awaitingZone.root) return { location: null, warnings: [waits] };
  if (domain === undefined || tree.above(id, domain) !== null) return { location: null, warnings: [] };
  // The host has OSDs outside all racks: an earlier version put them there, or no rule over racks uses their class.
  const predict = predictor(cluster.deps.cephNode.placement, snapshot, call.signal);
  const { before, after } = await judgeChange(snapshot, { changes: additions(host, disks) }, predict);
  if (!after.pools.some(({ strayHosts }) => strayHosts.includes(host)))
    return { location: null, warnings: [] };
  const holdsData = before.osds.some((osd) => own.includes(osd.id) && osd.groups > 0);
  if (!holdsData && isOurParent(tree.parentOf(host))) return { location: awaitingZone, warnings: [waits] };
  throw new MicrocephError(
    "ZONE_NEEDED",
    `${name} is in no ${domain}, so with this disk Ceph could not place all copies; first run: ${command}`,
    { data: { node: name } },
  );
}

export function additions(host: string, disks: readonly JoiningDisk[]): Change[] {
  return disks.map((disk) => ({ kind: "add-osd", host, ...disk }));
}

export function placeChanges(host: string, { location }: HostPlan): Change[] {
  return location === null ? [] : [placeChange(host, location)];
}

/** Creates the bucket of a host at a location, or moves it there. Idempotent. */
export async function placeHost(
  ceph: Pick<CephCommands, "run">,
  host: string,
  location: HostLocation,
  call: CallOptions,
): Promise<void> {
  // This also creates missing ancestors, and leaves an existing bucket where it is.
  await ceph.run(["osd", "crush", "add-bucket", host, "host", ...argumentsOf(location)], call);
  await ceph.run(["osd", "crush", "move", host, ...argumentsOf(location)], call);
}

function argumentsOf({ root, rack }: HostLocation): string[] {
  return [...(rack === null ? [] : [`rack=${rack}`]), `root=${root}`];
}
