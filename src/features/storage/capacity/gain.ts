import { applyChanges, type Change } from "#ceph/placement/changes.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import { judgeChange, type Predict, predictor, type Verdict } from "#ceph/placement/gate.ts";
import { locationFor, placeChange } from "#ceph/placement/host-place.ts";
import { defaultClassIn, ruleChanges } from "#ceph/placement/managed-rules.ts";
import { poolNamed, summarize } from "#ceph/placement/obstacles.ts";
import type { PlacementModel } from "#ceph/placement/placement-model.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { minDomains } from "#ceph/plan/failure-domain.ts";
import { nextCopy } from "#ceph/plan/rising-copies.ts";
import { inClass, ruleAtLevel, ruleShape } from "#ceph/plan/rule-names.ts";
import { fitsTwoHosts } from "#ceph/plan/two-hosts.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { crushOptions } from "#features/storage/failure-domain/planner.ts";
import {
  automaticSeparation,
  classesBySpace,
  hasOnlyInternalPools,
  placedDisks,
} from "#features/storage/pools/default-class.ts";
import { fittingRises, type Rise, riseChanges } from "#features/storage/pools/fitting-copies.ts";
import { say, withCommand } from "#health/text.ts";
import { daemonsOf, hostNames, type LiveFacts } from "./assessment.ts";
import type { CapacityPlan } from "./contract.ts";
import { benefitOf } from "./disk-benefit.ts";
import type { Reading } from "./reading.ts";
import { SpaceView } from "./space.ts";
import { survivalOf } from "./survival.ts";
import { poolList } from "./words.ts";

export type AddedDisk = Change & { readonly kind: "add-osd" };

export interface GainFacts {
  readonly reading: Reading;
  readonly live: Pick<LiveFacts, "members" | "monitors">;
  /** False if an operator has fixed the failure domain. */
  readonly isDomainAutomatic: boolean;
  /** Absent while the cluster's format does not let protection rise by itself. */
  readonly rising?: Rising;
}

interface Rising {
  /** The IDs of the pools whose number of copies the cluster chooses. */
  readonly pools: readonly number[];
  readonly mayUseTwoHosts: boolean;
}

/** Compares the settled cluster with and without the disks. Throws NOT_READY, or USAGE for an unknown device class. */
export async function planGain(
  model: Pick<PlacementModel, "predict">,
  facts: GainFacts,
  disks: readonly AddedDisk[],
  signal?: AbortSignal,
): Promise<CapacityPlan> {
  const { reading, live } = facts;
  const { snapshot, newPool } = reading;
  checkPredictable(reading, disks);
  const nameOf = hostNames(live);
  const viewAfter = async (changes: readonly Change[]): Promise<SpaceView> =>
    new SpaceView(applyChanges(snapshot, changes), await model.predict(snapshot, changes, signal), nameOf);
  // A host without disks is assumed to get its place first, as `disk add` arranges.
  const places = [...new Set(disks.map(({ host }) => host))].flatMap((host) => {
    const zone = live.members.find(({ handle }) => handle === host)?.zone ?? null;
    const location = locationFor(applyChanges(snapshot, newPool), { host, zone, defaultRule: null });
    return location === null ? [] : placeChange(host, location);
  });
  const additions = [
    ...newPool,
    ...places,
    ...(await separationFor(model, snapshot, disks, signal)),
    ...disks,
  ];
  const predict = predictor(model, snapshot, signal);
  const before = await viewAfter(newPool);
  const { changes, widening } = await withAutomaticSteps(facts, additions, predict);
  const after = await viewAfter(changes);
  // A step that would also happen without the new disks does not count as their benefit.
  const without = await viewAfter((await withAutomaticSteps(facts, newPool, predict)).changes);
  const added = after.forecast.osds.filter(({ id }) => !snapshot.osds.some((osd) => osd.id === id));
  const unused = added.filter(({ groups }) => groups === 0).map(({ host }) => nameOf(host ?? ""));
  return {
    disks: added.map(({ host, sizeBytes, deviceClass }) => ({
      host: nameOf(host ?? ""),
      sizeBytes,
      deviceClass,
    })),
    pools: before.clientPools().flatMap((pool) => {
      const changed = after.forecast.pools.find(({ id }) => id === pool.id);
      return changed === undefined ? [] : [{ before: before.spaceOf(pool), after: after.spaceOf(changed) }];
    }),
    survives: survivalOf(after.clientPools(), daemonsOf(reading, live, after.forecast), nameOf),
    hosts: after.hosts(),
    movedBytes: after.forecast.movedBytes,
    adds: benefitOf(without.clientPools(), after.forecast, disks.length),
    notes: [
      ...unevenNotes(before, after),
      ...noGainNotes(before, after),
      ...(widening === null ? [] : [wideningNote(widening, facts)]),
      ...[...new Set(unused)].map((host) => `No pool would store data on a new disk in ${host}.`),
    ],
  };
}

/** Adds the steps that the leader would take after the changes, with its own checks: first over hosts, then more copies. */
async function withAutomaticSteps(
  { reading: { snapshot }, isDomainAutomatic, rising }: GainFacts,
  given: readonly Change[],
  predict: Predict,
): Promise<{ readonly changes: readonly Change[]; readonly widening: Verdict | null }> {
  const changes = [...given];
  const judge = (next: readonly Change[]) =>
    judgeChange(snapshot, { given: changes, changes: next }, predict);
  const spreading = isDomainAutomatic ? spreadOverHosts(applyChanges(snapshot, changes)) : [];
  const widening = spreading.length === 0 ? null : await judge(spreading);
  if (widening?.obstacles.length === 0) changes.push(...spreading);
  while (rising !== undefined) {
    const { rises } = await fittingRises(
      dueRises(applyChanges(snapshot, changes), rising, isDomainAutomatic),
      judge,
    );
    if (rises.length === 0) break;
    changes.push(...riseChanges(rises));
  }
  return { changes, widening };
}

function dueRises(
  { crush, osds: all, pools }: PlacementSnapshot,
  rising: Rising,
  isDomainAutomatic: boolean,
): Rise[] {
  const tree = new CrushTree(crush);
  const defaultClass = defaultClassIn(crush);
  const osds = all.map((osd) => ({
    ...osd,
    host: tree.above(osd.id, "host"),
    rack: tree.above(osd.id, "rack"),
    deviceClass: tree.classOf(osd.id),
    crushWeight: tree.weightOf(osd.id),
  }));
  const hasTwoHostLayout = rising.mayUseTwoHosts && fitsTwoHosts(inClass(osds, defaultClass));
  const facts = { osds, defaultClass, level: isDomainAutomatic ? "auto" : "osd", hasTwoHostLayout } as const;
  return pools.flatMap((pool) => {
    const target = rising.pools.includes(pool.id) ? nextCopy(pool, facts) : null;
    return target === null ? [] : [{ pool, target }];
  });
}

function wideningNote({ after, obstacles }: Verdict, { rising }: GainFacts): string {
  if (obstacles.length > 0)
    return `Even with this disk, the copies would not be spread over three hosts, because ${summarize(obstacles)}.`;
  return rising === undefined && after.movedBytes > crushOptions.freeMoveBytes
    ? "This estimate assumes that the copies are spread over three hosts. To allow that, add the disk, and then run `microceph cluster failure-domain set auto --yes`."
    : "With disks in three hosts, the cluster automatically moves each copy to a different host.";
}

function unevenNotes(before: SpaceView, after: SpaceView): string[] {
  const worse = after
    .clientPools()
    .filter(({ name, unmappable }) => unmappable > (poolNamed(before.forecast, name)?.unmappable ?? 0));
  if (worse.length === 0) return [];
  return [
    `Do not add this disk on its own. The hosts would differ so much in size that Ceph could not find a place for every copy of ${poolList(worse)}. Add disks of a similar size to the other hosts, too.`,
  ];
}

function noGainNotes(before: SpaceView, after: SpaceView): string[] {
  const [main] = before.clientPools();
  const changed = after.forecast.pools.find(({ id }) => id === main?.id);
  if (main === undefined || !changed?.limitedBy || changed.writableBytes > main.writableBytes) return [];
  if (changed.size > main.size) return [];
  const loss =
    "A new disk also reshuffles data on the other disks, which can cost a little space until Ceph's balancer has run.";
  return [
    `The new disk adds no usable space to ${poolList([main])}, because ${after.label(changed.limitedBy)} fills first.`,
    ...(changed.writableBytes < main.writableBytes ? [loss] : []),
  ];
}

function checkPredictable({ snapshot, hasUsage }: Reading, disks: readonly AddedDisk[]): void {
  if (!hasUsage)
    throw new MicrocephError(
      "NOT_READY",
      "no Ceph manager is reachable, so the usage of the OSDs is unknown",
    );
  if (snapshot.osds.length === 0) {
    throw new MicrocephError(
      "NOT_READY",
      "the cluster has no disks yet, so the gain from a new disk cannot be estimated",
      {
        hint: say`add the first disk${withCommand("addDisk", {})}`,
      },
    );
  }
  const classes = new Set([
    "hdd",
    "ssd",
    "nvme",
    ...snapshot.crush.devices.flatMap((osd) => osd.deviceClass ?? []),
  ]);
  const unknown = disks.find(({ deviceClass }) => deviceClass !== undefined && !classes.has(deviceClass));
  if (unknown !== undefined) {
    const message = `there is no device class "${unknown.deviceClass}"; the classes are ${[...classes].join(", ")}`;
    throw new MicrocephError("USAGE", message);
  }
}

/** `disk add` may keep the pools off the first disks of another class (`keepPoolsInPlace`). */
async function separationFor(
  model: Pick<PlacementModel, "predict">,
  snapshot: PlacementSnapshot,
  disks: readonly AddedDisk[],
  signal: AbortSignal | undefined,
): Promise<Change[]> {
  const present = classesBySpace(placedDisks(snapshot));
  const isForeign = disks.some(
    ({ deviceClass }) => deviceClass !== undefined && !present.includes(deviceClass),
  );
  if (!isForeign || hasOnlyInternalPools(snapshot)) return [];
  return automaticSeparation(model, snapshot, [], signal);
}

/** Once three hosts have disks of a pool's class, the leader moves the pool from a rule over OSDs to one over hosts. */
function spreadOverHosts({ crush, osds, pools }: PlacementSnapshot): Change[] {
  const tree = new CrushTree(crush);
  const defaultClass = defaultClassIn(crush);
  return pools.flatMap(({ name, rule: current, size }): Change[] => {
    const [shape, rule] = [ruleShape(current), ruleAtLevel(current, "host")];
    if (shape?.domain !== "osd" || rule === null) return [];
    const deviceClass = shape.deviceClass ?? defaultClass;
    const usable = osds.filter(
      ({ id, reweight }) => reweight > 0 && (deviceClass ?? tree.classOf(id)) === tree.classOf(id),
    );
    const hosts = new Set(usable.flatMap(({ id }) => tree.above(id, "host") ?? [])).size;
    if (hosts < Math.max(minDomains, size)) return [];
    return [...ruleChanges(rule, defaultClass), { kind: "set-pool", pool: name, rule }];
  });
}
