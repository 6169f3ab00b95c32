import { shortList } from "#ids/counted.ts";
import type { CrushBucket } from "../command/commands.ts";

export interface TopologyFacts {
  readonly buckets: readonly CrushBucket[];
  /** The zone that the operator gave each member, by the name of the member's host bucket. */
  readonly zones: ReadonlyMap<string, string | null>;
  /** The handles of removed members. Their empty buckets may be deleted. */
  readonly formerHosts: ReadonlySet<string>;
  /** The names of the members, by the names of their host buckets. */
  readonly names?: ReadonlyMap<string, string> | undefined;
  /** True if a rule in use spreads replicas over racks. No host may then be directly below the root. */
  readonly needsRacks?: boolean;
  /** Milliseconds for which buckets and zones have been the same. */
  readonly stableMs: number;
}

/** The rack to which a host bucket moves; null moves it directly below the root. */
export interface Placement {
  readonly bucket: string;
  readonly rack: string | null;
}

export type TopologyStep =
  | { readonly op: "place"; readonly places: readonly Placement[]; readonly reason: string }
  | { readonly op: "remove"; readonly bucket: string; readonly reason: string };

export interface TopologyPlan {
  readonly next: TopologyStep | null;
  /** All hosts that need to move, even while the move is still delayed. */
  readonly moves: readonly Placement[];
  readonly reasons: readonly string[];
}

/** The CRUSH root of the managed rules. */
export const ourRoot = "default";
const rackPrefix = "az.";

/** The ancestors of a host in the CRUSH tree. */
export interface HostLocation {
  readonly root: string;
  readonly rack: string | null;
}

/**
 * The CRUSH location of a host that has no zone yet while replicas are spread over racks. No rule uses this root, so
 * the host's OSDs get no data.
 */
export const awaitingZone: HostLocation = { root: "awaiting-zone", rack: null };

/**
 * Whether a host below this bucket is moved automatically when its zone changes. A host that an operator has put below
 * any other bucket stays there.
 */
export function isOurParent(name: string | null): boolean {
  return name === ourRoot || name === awaitingZone.root || isOurRack(name ?? "");
}

/** The name of a zone's rack bucket, as in MicroCeph. */
export function rackOf(zone: string): string {
  return `${rackPrefix}${zone}`;
}

/**
 * The zone name of a rack bucket, which is the name that operators know. A rack that microcephd did not create keeps
 * its bucket name.
 */
export function zoneOfRack(rack: string): string {
  return isOurRack(rack) ? rack.slice(rackPrefix.length) : rack;
}

export function isOurRack(name: string): boolean {
  return name.startsWith(rackPrefix);
}

/**
 * The next change of the CRUSH tree. Hosts move below the racks of their zones, or directly below the root if they no
 * longer have a zone. All hosts move at once, so that data moves only once. Empty buckets that we created are removed.
 * A host that an operator has placed elsewhere stays there.
 */
export function planTopology(facts: TopologyFacts, settleMs: number): TopologyPlan {
  const reasons: string[] = [];
  const moves: Placement[] = [];
  const why: string[] = [];
  const hosts = facts.buckets.filter(({ type }) => type === "host");
  for (const host of hosts) {
    const zone = facts.zones.get(host.name);
    if (zone === undefined || (zone === null && (host.items === 0 || facts.needsRacks))) continue;
    // `disk add` has put this empty host below the root `awaiting-zone`, and its first OSD is about to start. The host
    // is not moved yet, because the placement model cannot evaluate an empty host.
    if (host.items === 0 && host.parent === awaitingZone.root) continue;
    const desired = zone === null ? ourRoot : rackOf(zone);
    if (host.parent === desired) continue;
    if (!isOurParent(host.parent)) {
      reasons.push(
        `${host.name} is not moved in the CRUSH map, because its current location (${host.parent ?? "no bucket"}) is not managed by MicroCeph Mesh`,
      );
      continue;
    }
    const name = facts.names?.get(host.name) ?? host.name;
    why.push(zone === null ? `${name} has no zone` : `${name} is in zone ${zone}`);
    moves.push({ bucket: host.name, rack: zone === null ? null : desired });
  }
  if (moves.length > 0) {
    return settled({ op: "place", places: moves, reason: shortList(why, 3) });
  }
  const empty = facts.buckets.find((bucket) => bucket.items === 0 && isOurs(bucket, facts));
  if (empty) {
    return settled({ op: "remove", bucket: empty.name, reason: `${empty.name} is empty` });
  }
  return { next: null, moves, reasons };

  function settled(step: TopologyStep): TopologyPlan {
    if (facts.stableMs >= settleMs) return { next: step, moves, reasons: [...reasons, step.reason] };
    return {
      next: null,
      moves,
      reasons: [...reasons, `${step.reason}; waiting for the CRUSH map to settle after a recent change`],
    };
  }
}

/** Whether an empty bucket may be removed. */
function isOurs({ name, type, parent }: CrushBucket, { zones, formerHosts }: TopologyFacts): boolean {
  if (type === "rack") return isOurRack(name) && parent === ourRoot;
  if (type === "root") return name === awaitingZone.root;
  if (type !== "host" || !isOurParent(parent)) return false;
  // A member's empty host bucket is kept if the member has a zone, or if the bucket is below the root `awaiting-zone`.
  // `disk add` creates the bucket in the right place before the host's first OSD starts. If the bucket were removed,
  // the OSD would create it again directly below the root `default`.
  if (zones.has(name)) return zones.get(name) === null && parent !== awaitingZone.root;
  return formerHosts.has(name);
}
