import { applyChanges, type CrushEdit } from "#ceph/placement/changes.ts";
import { classOfRule } from "#ceph/placement/crush-tree.ts";
import { defaultClassIn, ruleChanges } from "#ceph/placement/managed-rules.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import type { DomainSpec } from "#ceph/plan/crush-spec.ts";
import {
  automaticProfile,
  type ErasureProfile,
  minShards,
  profileText,
  shortageText,
  spreadOf,
} from "#ceph/plan/erasure.ts";
import { type FailureDomain, minDomains, ourRules, twoHostRule } from "#ceph/plan/failure-domain.ts";
import { fullSize } from "#ceph/plan/pool-profile.ts";
import { inClass, ruleName } from "#ceph/plan/rule-names.ts";
import { isManagedRule, type PoolTarget } from "#ceph/plan/two-hosts.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { overlappingPools } from "#features/storage/capacity/autoscaler.ts";
import { counted } from "#ids/counted.ts";
import {
  classesBySpace,
  classesInUse,
  defaultClassEdits,
  disksPerHost,
  hasOnlyInternalPools,
  missingDisks,
  type PlacedDisk,
  placedDisks,
  separationEdits,
} from "./default-class.ts";

export interface StorageRequest {
  readonly deviceClass?: string | undefined;
  readonly erasure?: "auto" | ErasureProfile | undefined;
  /** True if the storage has metadata pools even when its data is replicated. */
  readonly hasMetadata: boolean;
  /** Whether the command has the option `--size`. An error suggests that option only if it exists. */
  readonly hasSizeOption: boolean;
}

export interface StorageFacts {
  readonly snapshot: PlacementSnapshot;
  /** What a pool of the requested size gets if no class is involved. */
  readonly defaults: PoolTarget;
  readonly level: DomainSpec["level"];
  /** The OSDs that are being removed. */
  readonly leaving: readonly number[];
}

export interface StorageTarget extends PoolTarget {
  /** Present if the pool is erasure-coded. */
  readonly profile?: ErasureProfile;
}

export interface StorageLayout {
  /** The changes of the CRUSH map that the pools need. None of them moves a user's data. */
  readonly edits: readonly CrushEdit[];
  readonly data: StorageTarget;
  /** Always replicated. */
  readonly metadata: PoolTarget;
  /** Sentences for the operator. */
  readonly notes: readonly string[];
}

const flashClasses = ["nvme", "ssd"];

/** Decides where new storage keeps its data and its metadata. Throws OSD_NEEDED, CLASS_NEEDED. */
export function planStorageLayout(facts: StorageFacts, request: StorageRequest): StorageLayout {
  const { snapshot, defaults } = facts;
  const disks = placedDisks(snapshot).filter(({ id }) => !facts.leaving.includes(id));
  const chosen = request.deviceClass ?? null;
  if (chosen !== null && inClass(disks, chosen).length === 0) throw noSuchDisks(chosen, disks);
  const separation = separate(facts, disks, chosen);
  const separated = applyChanges(snapshot, separation);
  const defaultClass = classOfDefault(separated, defaults);
  const dataClass = chosen ?? defaultClass;
  const dataDisks = inClass(disks, dataClass);
  const notes: string[] = [];
  if (separation.length > 0 && classesBySpace(disks).length > 1) {
    notes.push(`Pools that are created without --class now use the ${defaultClass} disks.`);
  }

  const replicated = (): PoolTarget => {
    if (chosen === null || (defaults.rule === twoHostRule && chosen === defaultClass)) return defaults;
    if (defaults.rule === twoHostRule || mostCopies(dataDisks) < defaults.size) {
      throw tooFewDisks(chosen, disks, defaults, request);
    }
    return classTarget(facts, chosen, dataDisks);
  };
  const data: StorageTarget = erasureTarget(facts, request, dataClass, dataDisks, notes) ?? replicated();
  const hostCount = disksPerHost(dataDisks).length;
  if (data.rule.includes("_osd") && hostCount < Math.min(minDomains, disksPerHost(disks).length)) {
    notes.push(
      `The ${dataClass} disks are on only ${counted(hostCount, "host")}, so the failure of a host can lose this data.`,
    );
  }

  const hasMetadata = request.hasMetadata || data.profile !== undefined;
  const flash = hasMetadata && !flashClasses.includes(dataClass ?? "") ? flashFor(facts, disks) : undefined;
  // A pool on flash next to a pool on all disks would stop the autoscaler.
  const isSeparated = defaultClass !== null && !classesInUse(separated).has(null);
  const usesFlash = flash !== undefined && isSeparated;
  if (flash !== undefined && !isSeparated && classesBySpace(disks).length > 1 && chosen === null) {
    notes.push(
      `Metadata is not placed on the ${flash} disks, because the existing pools are not restricted to a device class; see \`microceph advise\`.`,
    );
  }
  const metadata = usesFlash ? classTarget(facts, flash, inClass(disks, flash)) : replicated();

  const rules = [...new Set([data.rule, metadata.rule])].filter(
    (rule) => rule !== defaults.rule && !separated.crush.rules.some(({ name }) => name === rule),
  );
  const edits = [...separation, ...rules.flatMap((rule) => ruleChanges(rule, defaultClass))];
  if (chosen !== null) checkAutoscaler(snapshot, edits, data, disks);
  return { edits, data, metadata, notes };
}

/** The operator's own default rule may have a class, although the managed rules have none. */
function classOfDefault({ crush }: PlacementSnapshot, defaults: PoolTarget): string | null {
  const rule = crush.rules.find(({ name }) => name === defaults.rule);
  return defaultClassIn(crush) ?? (rule === undefined ? null : classOfRule(rule));
}

/**
 * Gives the default rules a class where that moves none of the user's data: if all disks have one class and the request
 * names it, or if the disks are mixed and no pool has data yet.
 */
function separate(
  { snapshot, defaults, leaving }: StorageFacts,
  disks: readonly PlacedDisk[],
  chosen: string | null,
): CrushEdit[] {
  if (classOfDefault(snapshot, defaults) !== null) return [];
  const classes = classesBySpace(disks);
  if (classes.length < 2) return chosen === null ? [] : separationEdits(snapshot);
  if (!hasOnlyInternalPools(snapshot) || !isManagedRule(defaults.rule)) return [];
  // The default class must also suit Ceph's own pools and later pools, whatever size this request has.
  const size = Math.max(
    defaults.size,
    Math.min(fullSize, disks.length),
    ...snapshot.pools.map((pool) => pool.size),
  );
  const suits = (name: string | null): boolean =>
    name !== null && canReplace(inClass(disks, name), disks, { ...defaults, size });
  // Unless the operator asks for classes, the default must neither leave most of the space unused, nor keep the pools
  // from hosts that they will need.
  const [largest = null] = classes;
  const isSafeUnasked =
    defaults.rule !== twoHostRule &&
    missingDisks(snapshot, leaving).length === 0 &&
    disksPerHost(inClass(disks, largest)).length >= Math.max(minDomains, size);
  const deviceClass = (chosen !== null ? classes : isSafeUnasked ? [largest] : []).find(suits);
  return deviceClass == null ? [] : defaultClassEdits(snapshot, deviceClass);
}

/** Whether a pool on some of the disks is as safe as the same pool on all disks. */
function canReplace(
  some: readonly PlacedDisk[],
  all: readonly PlacedDisk[],
  { rule, size }: PoolTarget,
): boolean {
  const hosts = disksPerHost(some);
  const needed = Math.max(minDomains, size);
  return (
    some.length >= size &&
    hosts.length >= Math.min(needed, disksPerHost(all).length) &&
    (rule !== ourRules.rack || racksOf(some) >= needed) &&
    (rule !== twoHostRule || hosts.every((count) => count >= 2))
  );
}

/** The fastest class that can hold metadata as safely as the default rule does, and that has space left. */
function flashFor({ snapshot, defaults }: StorageFacts, disks: readonly PlacedDisk[]): string | undefined {
  if (defaults.rule === twoHostRule || defaults.size < 2) return undefined;
  const isUsable = ({ id }: PlacedDisk): boolean =>
    snapshot.osds.some(
      (osd) =>
        osd.id === id &&
        osd.up &&
        osd.reweight > 0 &&
        osd.usedBytes <= osd.sizeBytes * snapshot.ratios.nearfull,
    );
  return flashClasses.find((name) => canReplace(inClass(disks, name).filter(isUsable), disks, defaults));
}

function classTarget(facts: StorageFacts, deviceClass: string, disks: readonly PlacedDisk[]): PoolTarget {
  const { size } = facts.defaults;
  const isOverHosts = facts.level !== "osd" && disksPerHost(disks).length >= Math.max(2, size);
  const domain = isOverHosts ? hostOrRack(facts, disks, size) : "osd";
  return { ...facts.defaults, rule: ruleName({ erasure: false, domain, deviceClass }) };
}

/** From three hosts on, each copy needs a host of its own. */
function mostCopies(disks: readonly PlacedDisk[]): number {
  const hosts = disksPerHost(disks).length;
  return hosts >= minDomains ? hosts : disks.length;
}

/** Null if the data is to be replicated. */
function erasureTarget(
  facts: StorageFacts,
  { erasure, deviceClass: chosen }: StorageRequest,
  dataClass: string | null,
  disks: readonly PlacedDisk[],
  notes: string[],
): StorageTarget | null {
  if (erasure === undefined) return null;
  const hosts = disksPerHost(disks);
  const kind = dataClass === null ? "disks" : `${dataClass} disks`;
  const best = automaticProfile(hosts);
  if (erasure === "auto" && best !== null) checkWorkingDisks(facts, disks, best);
  const profile = erasure === "auto" ? best : erasure;
  if (profile === null) {
    notes.push(
      `The data is replicated, because there are too few disks for erasure coding that stays redundant after a host fails. Erasure coding needs ${kind} on four hosts, or two ${kind} on each of three hosts.`,
    );
    return null;
  }
  const spread = spreadOf(profile, hosts);
  if (spread === null) {
    throw new MicrocephError("OSD_NEEDED", shortageText(profile, hosts, kind), {
      hint: `${best === null ? "Omit --erasure to keep replicas" : `Use \`--erasure ${profileText(best)}\``}, or add disks first. Nothing was created.`,
    });
  }
  if (profile.m === 1)
    notes.push("With one parity shard, data has no redundancy at all while a disk or host is down.");
  const size = profile.k + profile.m;
  const domain =
    spread.domain === "host" && spread.pairs === undefined ? hostOrRack(facts, disks, size) : spread.domain;
  if (facts.defaults.rule === ourRules.rack && domain !== "rack") {
    notes.push(
      `There are fewer than ${size} zones with ${kind}, so the failure of a zone can make this data unavailable or destroy it.`,
    );
  }
  const rule = ruleName({ ...spread, erasure: true, domain, deviceClass: chosen ?? null });
  return { rule, size, minSize: minShards(profile), profile };
}

/** A profile can never change, so `auto` must not depend on a disk that may be dead. Throws OSD_NEEDED. */
function checkWorkingDisks(
  { snapshot }: StorageFacts,
  disks: readonly PlacedDisk[],
  best: ErasureProfile,
): void {
  const missing = missingDisks(snapshot, []).filter((osd) => disks.some(({ id }) => id === osd));
  const working = automaticProfile(disksPerHost(disks.filter(({ id }) => !missing.includes(id))));
  if (working !== null && profileText(working) === profileText(best)) return;
  const names = missing.map((osd) => `osd.${osd}`).join(", ");
  throw new MicrocephError(
    "OSD_NEEDED",
    `erasure coding ${profileText(best)} would depend on disks that are down or out (${names}), and a pool's profile can never change`,
    {
      hint: `Start, replace or remove those disks first. If they will return, use \`--erasure ${profileText(best)}\`. Nothing was created.`,
    },
  );
}

function hostOrRack({ defaults }: StorageFacts, disks: readonly PlacedDisk[], size: number): FailureDomain {
  return defaults.rule === ourRules.rack && racksOf(disks) >= Math.max(minDomains, size) ? "rack" : "host";
}

function racksOf(disks: readonly PlacedDisk[]): number {
  const racks = new Set(disks.map(({ rack }) => rack));
  return racks.has(null) ? 0 : racks.size;
}

/** Ceph's autoscaler skips every pool as soon as one pool has a class and another one uses all disks. */
function checkAutoscaler(
  snapshot: PlacementSnapshot,
  edits: readonly CrushEdit[],
  { rule, size }: PoolTarget,
  disks: readonly PlacedDisk[],
): void {
  if (overlappingPools(snapshot).length > 0) return;
  const after = applyChanges(snapshot, [...edits, { kind: "add-pool", pool: "", rule, size, groups: 1 }]);
  const names = overlappingPools(after).flatMap(({ name }) => name || []);
  if (names.length === 0) return;
  const [largest] = classesBySpace(disks);
  const custom = snapshot.pools.filter((pool) => names.includes(pool.name) && !followsDefault(pool.rule));
  const command = [
    // No button: only commands have --class.
    "microceph pool set-class",
    ...custom.map(({ name }) => name),
    `--default --class ${largest}`,
  ];
  throw new MicrocephError(
    "CLASS_NEEDED",
    `some existing pools are not restricted to a device class (${names.slice(0, 3).join(", ")}${names.length > 3 ? ", …" : ""}); while some pools have a class and others have none, Ceph stops adjusting the placement groups of every pool`,
    {
      hint: `Omit --class, or first give the unrestricted pools a class with \`${command.join(" ")}\`. Nothing was created.`,
    },
  );
}

function followsDefault(rule: string): boolean {
  return isManagedRule(rule) || ruleChanges(rule).length > 0;
}

function noSuchDisks(deviceClass: string, disks: readonly PlacedDisk[]): MicrocephError {
  const present = classesBySpace(disks).flatMap((name) => name ?? []);
  const instead = present.length === 0 ? "" : `Use \`--class ${present.join("` or `--class ")}\`. `;
  return new MicrocephError("OSD_NEEDED", `the cluster has no ${deviceClass} disks`, {
    // No button: only commands have --class.
    hint: `${instead}If a disk has the wrong class, correct it with \`microceph disk set-class\`. Nothing was created.`,
  });
}

function tooFewDisks(
  deviceClass: string,
  disks: readonly PlacedDisk[],
  defaults: PoolTarget,
  { hasSizeOption, erasure }: StorageRequest,
): MicrocephError {
  const count = mostCopies(inClass(disks, deviceClass));
  const isTwoHosts = defaults.rule === twoHostRule;
  const size = isTwoHosts ? Math.min(2, count) : count;
  const other = classesBySpace(disks).find(
    (name) =>
      name !== null &&
      name !== deviceClass &&
      !isTwoHosts &&
      mostCopies(inClass(disks, name)) >= defaults.size,
  );
  const choices = [
    ...(hasSizeOption && erasure === undefined && size > 1 ? [`add \`--size ${size}\``] : []),
    other == null ? "omit --class" : `use \`--class ${other}\``,
  ];
  const message = isTwoHosts
    ? `with two storage hosts, only the default class keeps two copies on each host, and ${deviceClass} is not the default class`
    : `the ${deviceClass} disks can store at most ${counted(count, "copy", "copies")} in separate failure domains, but ${defaults.size} are needed`;
  return new MicrocephError("OSD_NEEDED", message, {
    hint: `Add disks first, or ${choices.join(", or ")}. Nothing was created.`,
  });
}
