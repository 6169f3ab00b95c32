// A generated life: a cluster with random properties grows and shrinks, and is checked after every step.

import * as fc from "fast-check";
import { backupOperations } from "./backup-operations.ts";
import { type BusyPeriod, busyPeriods, liveThrough } from "./busy-period.ts";
import {
  checkClaims,
  checkMaintenanceIsAvoided,
  checkShortfallIsReported,
  type Roles,
  rolesAfter,
  shortfalls,
} from "./checks.ts";
import { type DataOperationName, dataOperations } from "./data-operations.ts";
import { checkHoldings, isServing } from "./holdings.ts";
import { list, ownerOptions, unannounced } from "./listing.ts";
import {
  type Choice,
  createPool,
  diskFor,
  type Operation,
  type OperationName,
  operations,
  type Traits,
} from "./operations.ts";
import { Owner } from "./owner.ts";
import { compareWithNewCluster } from "./twin.ts";
import { Violation, type World } from "./world.ts";

export interface Step extends Choice {
  readonly name: OperationName | DataOperationName | keyof typeof backupOperations;
}

export interface Life {
  readonly traits: Traits;
  /** The number of hosts with disks at the start. Two of them get a third host without disks, as a witness. */
  readonly storageHosts: number;
  readonly growth: readonly Step[];
  readonly decline: readonly Step[];
  /** The owner's work with data in each half. It is spread evenly between the other steps. */
  readonly work?: readonly [readonly Step[], readonly Step[]];
  /** Follows the growth. Only the simulator can live through it. */
  readonly busy?: BusyPeriod | undefined;
}

const workOperations = { ...dataOperations, ...backupOperations };
export const allOperations: Readonly<Record<Step["name"], Operation>> = { ...operations, ...workOperations };

export interface Limits {
  readonly mostHosts: number;
  /** The number of steps in each half of a life. */
  readonly steps: { readonly minLength: number; readonly maxLength: number };
  /** The number of steps that work with data in each half; as many as `steps` by default. */
  readonly work?: Limits["steps"];
  /** The most steps of the busy period; absent if the life has none. */
  readonly busySteps?: number;
  readonly isSimulated: boolean;
}

export function lives({
  mostHosts,
  steps,
  work = steps,
  busySteps,
  isSimulated,
}: Limits): fc.Arbitrary<Life> {
  const choice = { first: fc.nat(59), second: fc.nat(83), confirms: fc.boolean() };
  const half = (table: object, index: 0 | 1, length: Limits["steps"]): fc.Arbitrary<Step[]> => {
    const names = (Object.entries(table) as [Step["name"], Operation][])
      .filter(([, { isSimulatedOnly, isRealOnly }]) => !(isSimulated ? isRealOnly : isSimulatedOnly))
      .map(([name, { weights }]) => ({ arbitrary: fc.constant(name), weight: weights[index] }));
    const step = fc.noBias(fc.record({ name: fc.oneof(...names), ...choice }, { noNullPrototype: true }));
    return fc.array(step, { ...length, size: "max" });
  };
  const simulated = isSimulated ? fc.boolean() : fc.constant(false);
  const traits = fc.record({
    racks: fc.constantFrom(0, 3, 3, 3, 2, 4, 5),
    disksPerHost: fc.constantFrom(1, 2),
    hasClasses: fc.constantFrom(false, false, true),
    hasDbDevices: fc.boolean(),
    hasEncryption: simulated,
    isFull: simulated,
    mostHosts: fc.constant(mostHosts),
  });
  return fc.noBias(
    fc.record({
      traits,
      storageHosts: fc.constantFrom(3, 3, 2, 1),
      growth: half(operations, 0, steps),
      decline: half(operations, 1, steps),
      work: fc.tuple(half(workOperations, 0, work), half(workOperations, 1, work)),
      busy: busySteps === undefined ? fc.constant(undefined) : busyPeriods(busySteps),
    }),
  );
}

/** Lives of a small cluster that consist of little more than their busy period. */
export function busyLives(): fc.Arbitrary<Life> {
  const none = { minLength: 0, maxLength: 0 };
  const short = lives({ mostHosts: 5, steps: none, busySteps: 16, isSimulated: true });
  const storageHosts = fc.noBias(fc.constantFrom(3, 3, 3, 3, 3, 4, 2, 1));
  return fc.tuple(short, storageHosts).map(([life, count]) => ({ ...life, storageHosts: count }));
}

function interleaved(steps: readonly Step[], work: readonly Step[] = []): Step[] {
  const boundary = (index: number): number => Math.floor((index * work.length) / (steps.length + 1));
  const before = (index: number): Step[] => work.slice(boundary(index), boundary(index + 1));
  return [...steps.flatMap((step, index) => [...before(index), step]), ...before(steps.length)];
}

async function createCluster(owner: Owner, { traits, storageHosts }: Life): Promise<void> {
  const locations = [..."abcde"].slice(0, storageHosts === 2 ? 3 : storageHosts);
  for (const [index, zone] of locations.entries()) await owner.join(index < traits.racks ? zone : "a");
  await owner.world.settle();
  for (const host of owner.hosts.slice(0, storageHosts)) {
    if (traits.racks > 2) await owner.setZone(host, owner.locations.get(host) ?? "a", false);
    const count = Math.max(traits.disksPerHost, 4 - storageHosts);
    for (let disk = 0; disk < count; disk += 1) await owner.addDisk(host, diskFor(traits, 0));
  }
  for (const [name, value] of Object.entries(ownerOptions)) {
    if (value !== "") await owner.world.ceph("config", "set", "osd", name, value);
  }
  await owner.world.settle();
  await createPool({ owner, traits, seen: await owner.see() }, "data", {});
  await owner.world.settle();
  // For a minute and a half, the leader still treats a two-host layout as provisional.
  await owner.world.simulator?.passMinutes(2);
}

/**
 * Lives a life, and returns its owner. Throws a `Violation` whose message ends with everything that the owner did.
 * `newCluster` provides the simulated cluster with which the result is compared.
 */
export async function live(life: Life, world: World, newCluster: () => World): Promise<Owner> {
  const { traits } = life;
  const owner = new Owner(world);
  const heal: Step = { name: "heal", first: 0, second: 0, confirms: true };
  try {
    await createCluster(owner, life);
    let seen = await owner.see();
    let listing = await list(owner, seen);
    let roles: Roles = seen;
    const [early, late] = life.work ?? [];
    const afterBusy = { ...heal };
    const healed = (steps: Step[]): Step[] => (steps.length === 0 && life.busy ? [] : [...steps, heal]);
    const [growth, decline] = [interleaved(life.growth, early), interleaved(life.decline, late)];
    for (const step of [...healed(growth), ...(life.busy ? [afterBusy] : []), ...healed(decline)]) {
      const isWork = step.name in workOperations;
      if (isWork && !isServing(owner, seen)) continue;
      const done = owner.history.length;
      owner.announced = [];
      if (step === afterBusy && life.busy) await liveThrough(life.busy, { owner, seen, traits });
      await allOperations[step.name].run({ owner, seen, traits }, step);
      if (owner.history.length === done && step.name !== "heal") continue;
      // Work that announces nothing changes no map, so the slow checks can wait for the next step.
      if (isWork && owner.announced.length === 0) {
        await checkHoldings(owner);
        continue;
      }
      await world.settle();
      const before = { roles, listing };
      seen = await owner.see();
      roles = rolesAfter(owner, roles, seen);
      listing = await list(owner, seen);
      // With one host in each rack, the step from hosts to racks moves no data.
      const count = (level: "host" | "rack"): number => new Set(seen.osds.map((osd) => osd[level])).size;
      const movesNothing = count("host") === count("rack") ? ["host"] : [];
      const changes = unannounced(before.listing, listing, {
        announced: owner.announced,
        mayWiden: !traits.isFull || owner.hasConsented ? ["osd", "host"] : ["osd", ...movesNothing],
        mayRise: (pool) => !("size" in (owner.pools.get(pool) ?? {})),
      });
      if (changes.length > 0) throw new Violation("a change was not announced", changes.join("; "));
      if (isServing(owner, seen)) await checkHoldings(owner);
      await checkClaims(owner, seen);
      await checkShortfallIsReported(owner, seen);
      checkMaintenanceIsAvoided(owner, before.roles, roles);
      if (shortfalls(owner, seen).length === 0) owner.acceptsFewerCopies = false;
      if (seen.metadataServers.length >= seen.fileSystems) owner.acceptsOfflineFileSystem = false;
      if (step === heal) await compareWithNewCluster(owner, seen, newCluster);
    }
    return owner;
  } catch (error) {
    if (error instanceof Error)
      error.message += `\n${JSON.stringify(traits)}\n  ${owner.history.join("\n  ")}`;
    throw error;
  }
}
