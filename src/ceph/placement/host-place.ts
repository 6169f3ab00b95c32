import { awaitingZone, type HostLocation, isOurParent, ourRoot, rackOf } from "../plan/topology.ts";
import { applyChanges, type Change } from "./changes.ts";
import { CrushTree, domainsOf } from "./crush-tree.ts";
import type { PlacementSnapshot, Rule } from "./snapshot.ts";

/** A host that is about to start an OSD. */
export interface JoiningHost {
  /** The name of its CRUSH bucket, which need not exist yet. */
  readonly host: string;
  readonly zone: string | null;
  /** The default rule for new pools. It is taken into account even if no pool uses it yet. */
  readonly defaultRule: string | null;
}

/**
 * The bucket types above the host level, such as `rack`, over which the cluster currently spreads data. Only CRUSH
 * rules that are in use and that start at the root `default` are considered.
 */
export function hostGroupTypes({ crush, pools }: PlacementSnapshot, defaultRule: string | null): string[] {
  const isInUse = ({ name, steps }: Rule): boolean =>
    (name === defaultRule || pools.some(({ rule }) => rule === name)) &&
    steps.some((step) => step.op === "take" && step.bucket === ourRoot);
  const types = crush.rules.filter(isInUse).flatMap(domainsOf);
  return [...new Set(types)].filter((type) => type !== "osd" && type !== "host");
}

/**
 * Where the bucket of a host must be moved before the host's first OSD starts. Returns null if no move is needed: the
 * host has OSDs already, an operator has placed the bucket, or the host belongs directly below the root.
 */
export function locationFor(
  snapshot: PlacementSnapshot,
  { host, zone, defaultRule }: JoiningHost,
): HostLocation | null {
  const bucket = snapshot.crush.buckets.find(({ name }) => name === host);
  const parent = new CrushTree(snapshot.crush).parentOf(host);
  if (bucket !== undefined && (bucket.items.length > 0 || !isOurParent(parent))) return null;
  const inZone: HostLocation = { root: ourRoot, rack: zone === null ? null : rackOf(zone) };
  const { crush } = applyChanges(snapshot, [placeChange(host, inZone)]);
  const id = crush.buckets.find(({ name }) => name === host)?.id ?? 0;
  const tree = new CrushTree(crush);
  const fits = hostGroupTypes(snapshot, defaultRule).every((type) => tree.above(id, type) !== null);
  const location = fits ? inZone : awaitingZone;
  return (parent ?? ourRoot) === (location.rack ?? location.root) ? null : location;
}

export function placeChange(host: string, location: HostLocation): Change {
  return { kind: "place-host", host, ...location };
}
