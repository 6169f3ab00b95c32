/** A CRUSH bucket, as the tree has it. */
export interface Bucket {
  readonly name: string;
  readonly type: string;
  readonly parent: string | null;
  readonly items: number;
}

export interface TopologyFacts {
  readonly buckets: readonly Bucket[];
  /** Members by the name of their host bucket, with the zone that operators gave them. */
  readonly zones: ReadonlyMap<string, string | null>;
  /** Handles of removed members: their empty buckets are ours, too. */
  readonly formerHosts: ReadonlySet<string>;
  /** The names of the members, by the names of their host buckets. */
  readonly names?: ReadonlyMap<string, string> | undefined;
  /** True if a rule in use spreads replicas over racks. No host may then be directly below the root. */
  readonly needsRacks?: boolean;
  /** Milliseconds for which buckets and zones have been the same. */
  readonly stableMs: number;
}

/** A host that goes below a rack, or with null directly below the root. */
export interface Placement {
  readonly bucket: string;
  readonly rack: string | null;
}

export type TopologyStep =
  | { readonly op: "place"; readonly places: readonly Placement[]; readonly reason: string }
  | { readonly op: "remove"; readonly bucket: string; readonly reason: string };

export interface TopologyPlan {
  readonly next: TopologyStep | null;
  /** All hosts that are to move, also while that waits. */
  readonly moves: readonly Placement[];
  readonly reasons: readonly string[];
}

/** The root that rules of ours start at. */
export const ourRoot = "default";
const rackPrefix = "az.";

/** The ancestors of a host in the CRUSH tree. */
export interface HostLocation {
  readonly root: string;
  readonly rack: string | null;
}

/** Where a host without a zone waits while replicas are spread over racks. No rule takes this root. */
export const awaitingZone: HostLocation = { root: "awaiting-zone", rack: null };

/** Whether a host below this bucket follows its zone. A host that an operator has put elsewhere stays there. */
export function isOurParent(name: string | null): boolean {
  return name === ourRoot || name === awaitingZone.root || isOurRack(name ?? "");
}

/** Bucket of a zone; the name is MicroCeph's. */
export function rackOf(zone: string): string {
  return `${rackPrefix}${zone}`;
}

/** The name of a rack as operators know it. */
export function zoneOfRack(rack: string): string {
  return isOurRack(rack) ? rack.slice(rackPrefix.length) : rack;
}

export function isOurRack(name: string): boolean {
  return name.startsWith(rackPrefix);
}

/**
 * The next change of the CRUSH tree: hosts go below the buckets of their zones, and out of them when they have none
 * any more, all at once, so that data moves once; a bucket of ours that is empty goes. A host that somebody put elsewhere stays there.
 */
export function planTopology(facts: TopologyFacts, settleMs: number): TopologyPlan {
  const reasons: string[] = [];
  const moves: Placement[] = [];
  const why: string[] = [];
  const hosts = facts.buckets.filter(({ type }) => type === "host");
  for (const host of hosts) {
    const zone = facts.zones.get(host.name);
    if (zone === undefined || (zone === null && (host.items === 0 || facts.needsRacks))) continue;
    // `disk add` has chosen this place for an OSD that is about to start, and an empty host cannot be judged.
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
    return settled({ op: "place", places: moves, reason: listed(why) });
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

/** The first three and how many more, for a reason that is read. */
function listed(texts: readonly string[]): string {
  const more = texts.length - 3;
  return `${texts.slice(0, 3).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}

/** Whether an empty bucket may be removed. */
function isOurs({ name, type, parent }: Bucket, { zones, formerHosts }: TopologyFacts): boolean {
  if (type === "rack") return isOurRack(name) && parent === ourRoot;
  if (type === "root") return name === awaitingZone.root;
  if (type !== "host" || !isOurParent(parent)) return false;
  // `disk add` creates the bucket before the first OSD starts. Without it, the OSD would start directly below the root.
  if (zones.has(name)) return zones.get(name) === null && parent !== awaitingZone.root;
  return formerHosts.has(name);
}
