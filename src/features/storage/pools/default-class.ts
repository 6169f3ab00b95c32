import type { CrushEdit } from "#ceph/placement/changes.ts";
import { CrushTree, domainsOf } from "#ceph/placement/crush-tree.ts";
import { defaultClassIn, ruleChanges } from "#ceph/placement/managed-rules.ts";
import type { PlacementModel } from "#ceph/placement/placement-model.ts";
import type { PlacementSnapshot, Rule } from "#ceph/placement/snapshot.ts";
import { minDomains, ourRules, twoHostRule } from "#ceph/plan/failure-domain.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { ruleShape } from "#ceph/plan/rule-names.ts";

/** An OSD that CRUSH can choose. It may be down or out at the moment. */
export interface PlacedDisk {
  readonly id: number;
  readonly host: string;
  readonly rack: string | null;
  readonly deviceClass: string | null;
  /** In Ceph's units: 65536 is one TiB. */
  readonly weight: number;
}

export function placedDisks({ crush, osds }: PlacementSnapshot): PlacedDisk[] {
  const tree = new CrushTree(crush);
  return osds.flatMap(({ id }) => {
    const [host, weight] = [tree.above(id, "host"), tree.weightOf(id)];
    if (host === null || weight === 0) return [];
    return [{ id, host, weight, rack: tree.above(id, "rack"), deviceClass: tree.classOf(id) }];
  });
}

/** The classes of the disks, the one with the most space first. Null stands for disks without a class. */
export function classesBySpace(disks: readonly PlacedDisk[]): (string | null)[] {
  return [...Map.groupBy(disks, ({ deviceClass }) => deviceClass)]
    .map(([name, members]) => ({ name, weight: members.reduce((sum, { weight }) => sum + weight, 0) }))
    .sort((a, b) => b.weight - a.weight)
    .map(({ name }) => name);
}

/** Counts the disks on each host. Hosts without a disk are left out. */
export function disksPerHost(disks: readonly Pick<PlacedDisk, "host">[]): number[] {
  return [...Map.groupBy(disks, ({ host }) => host).values()].map(({ length }) => length);
}

export function hasOnlyInternalPools({ pools }: PlacementSnapshot): boolean {
  return pools.every(({ name, applications }) => isCephsOwn(name, applications));
}

/** The classes from which the rules of existing pools take disks. Null stands for a rule that takes any disk. */
export function classesInUse(snapshot: PlacementSnapshot): Set<string | null> {
  return new Set(rulesInUse(snapshot).flatMap(classesOf));
}

function rulesInUse({ crush, pools }: PlacementSnapshot): Rule[] {
  return crush.rules.filter(({ name }) => pools.some(({ rule }) => rule === name));
}

/**
 * Restricts the default rules to a class, or lifts the restriction. If all disks have that class, no data moves. The
 * operator's own rules that are in use are then restricted too, because that alone keeps their data where it is.
 */
export function defaultClassEdits(snapshot: PlacementSnapshot, deviceClass: string | null): CrushEdit[] {
  const { crush } = snapshot;
  const current = defaultClassIn(crush);
  if (current === deviceClass) return [];
  const defaults = [...Object.values(ourRules), twoHostRule];
  const managed = new Set([
    ...defaults,
    ...crush.rules.map(({ name }) => name).filter((name) => ruleShape(name)?.deviceClass === null),
  ]);
  const others = rulesInUse(snapshot).filter(({ name }) => !managed.has(name));
  const isUniform = placedDisks(snapshot).every((disk) => disk.deviceClass === deviceClass);
  const followers = others.filter((rule) => isUniform && classesOf(rule).every((taken) => taken === null));
  // The swap of bucket IDs would reshuffle every other rule that takes all disks, or the disks of this class.
  const keepsMapping =
    current === null &&
    others.every(
      (rule) =>
        followers.includes(rule) || classesOf(rule).every((taken) => taken !== null && taken !== deviceClass),
    );
  const rules = [...managed, ...(keepsMapping ? followers.map(({ name }) => name) : [])];
  return [
    ...defaults.flatMap((name) => ruleChanges(name, current)),
    { kind: "set-rule-class", rules, deviceClass, keepsMapping },
  ];
}

/** The edits that keep existing data off the disks of a new class; none if that is not possible without moving data. */
export function separationEdits(snapshot: PlacementSnapshot): CrushEdit[] {
  const [only = null, ...others] = classesBySpace(placedDisks(snapshot));
  if (only === null || others.length > 0) return [];
  const edits = defaultClassEdits(snapshot, only);
  return edits.some((edit) => edit.kind === "set-rule-class" && edit.keepsMapping) ? edits : [];
}

/**
 * The edits with which the cluster keeps pools off a new class by itself. There are none unless the pools could gain no
 * redundancy from new disks: they are spread over three or more hosts, are complete, and no OSD is down or leaving.
 */
export async function automaticSeparation(
  model: Pick<PlacementModel, "predict">,
  snapshot: PlacementSnapshot,
  leaving: readonly number[],
  signal?: AbortSignal,
): Promise<CrushEdit[]> {
  const isSpread = rulesInUse(snapshot).every(
    (rule) => rule.name !== twoHostRule && (domainsOf(rule)[0] ?? "osd") !== "osd",
  );
  if (!isSpread || disksPerHost(placedDisks(snapshot)).length < minDomains) return [];
  if (missingDisks(snapshot, leaving).length > 0) return [];
  const forecast = await model.predict(snapshot, [], signal);
  return forecast.pools.every(({ unmappable }) => unmappable === 0) ? separationEdits(snapshot) : [];
}

/** The OSDs in the CRUSH tree that are down, out or leaving. */
export function missingDisks({ crush, osds }: PlacementSnapshot, leaving: readonly number[]): number[] {
  const tree = new CrushTree(crush);
  return osds
    .filter(
      ({ id, up, reweight }) =>
        tree.above(id, "host") !== null && (!up || reweight === 0 || leaving.includes(id)),
    )
    .map(({ id }) => id);
}

function classesOf({ steps }: Rule): (string | null)[] {
  return steps.flatMap((step) => (step.op === "take" ? [step.deviceClass] : []));
}
