// The part of a life in which work takes time: data moves slowly, commands overlap, and faults strike in between.
import * as fc from "fast-check";
import { type BusyOperation, busyOperations } from "./busy-operations.ts";
import { BusyOwner } from "./busy-owner.ts";
import { pick } from "./choice.ts";
import { type Choice, createPool, type Situation } from "./operations.ts";
import { Violation } from "./world.ts";

export interface BusyStep extends Choice {
  readonly name: keyof typeof busyOperations;
  /** The time until the next step. With 0, two commands start at the same moment. */
  readonly seconds: number;
}

export interface BusyPeriod {
  readonly backfillMinutes: number;
  /** The request for a further pool, which is created first. */
  readonly pool: object | null;
  readonly steps: readonly BusyStep[];
}

/** One repair can need another first, as a damaged group is repaired only once it has all its OSDs. */
const mostRepairRounds = 5;

function namesOf(test: (operation: BusyOperation) => boolean): fc.Arbitrary<BusyStep["name"]> {
  const names = (Object.entries(busyOperations) as [BusyStep["name"], BusyOperation][])
    .filter(([, operation]) => test(operation))
    .map(([name, { weight }]) => ({ arbitrary: fc.constant(name), weight }));
  return fc.oneof(...names);
}

/**
 * Most steps of a period repeat the same two commands and one fault. If every step were chosen from all operations, few
 * periods would have the three replacements or two restarts that can collide.
 */
export function busyPeriods(maxLength: number): fc.Arbitrary<BusyPeriod> {
  const command = namesOf(({ routes }) => routes.length > 0);
  const step = fc.record({
    ...{ name: namesOf(() => true), first: fc.nat(59), second: fc.nat(83), confirms: fc.boolean() },
    favourite: fc.constantFrom(0, 0, 1, 1, 2, 2, 3),
    hasLastTarget: fc.boolean(),
    seconds: fc.constantFrom(0, 0, 6, 6, 12, 36, 36, 90),
  });
  const period = fc.record({
    backfillMinutes: fc.constantFrom(8, 2, 30),
    pool: fc.constantFrom(null, null, { size: 2 }, { size: 2 }, { erasure: "auto" }),
    favourites: fc.tuple(
      command,
      command,
      namesOf(({ routes }) => routes.length === 0),
    ),
    steps: fc.array(step, { maxLength, size: "max" }),
  });
  return period.map(({ favourites, steps, ...rest }) => ({
    ...rest,
    steps: steps.map(({ favourite, hasLastTarget, ...one }, index) => ({
      ...one,
      name: favourites.at(favourite) ?? one.name,
      // A fault often strikes the host or the OSD that a command is working on.
      ...(favourite === 2 && hasLastTarget && { first: steps[index - 1]?.first ?? one.first }),
    })),
  }));
}

/**
 * Once a disk is gone, Ceph no longer knows whether it had the damaged copy or the intact one. If only one other copy
 * is left, the refusal asks the owner to confirm that the disk is lost.
 */
function isAskedToGiveUp({ owner }: BusyOwner, osd: number): boolean {
  const latest = owner.history.findLast((line) => line.includes(`replaceDisk {"osdid":${osd},`));
  return latest?.includes("If the disk is lost, --force") === true;
}

/** Starts the commands that end the lasting faults. */
async function repair(busy: BusyOwner, round: number): Promise<void> {
  const { owner, timeline } = busy;
  for (const node of busy.maintenances.keys()) busy.exitMaintenance(owner.console, node);
  if (timeline.hasDamage()) busy.start(owner.console, "repairCopies", {});
  for (const osd of busy.osds) {
    const cause = timeline.downOsds().get(osd.id);
    const forces = cause === "broken" && round > 2 && isAskedToGiveUp(busy, osd.id);
    // Only an attempt to start a stopped OSD shows that its disk is dead. A refused replacement advises that attempt.
    const mayStart = cause === "stopped" || (cause === "broken" && round === 2);
    if (mayStart && busy.consents.stopped.has(osd.id)) busy.start(osd.host, "startOsd", { osdid: osd.id });
    else if (cause === "broken" || cause === "erased") await busy.replace(osd, { forces });
  }
}

/** Once the faults have ended, all work must end, and leave no OSD down. */
async function finish(busy: BusyOwner): Promise<void> {
  const { owner, timeline } = busy;
  busy.note("the owner ends the faults, and waits");
  timeline.setTimeouts(null);
  for (let round = 1; ; round += 1) {
    await repair(busy, round);
    const work = await timeline.finishWork();
    await busy.pass(0);
    const settings = await owner.read<object>("settings");
    const faults = [
      ...[...timeline.downOsds()].map(([osd, cause]) => `osd.${osd} is ${cause}`),
      ...Object.keys(settings).filter((key) => key.startsWith("maintenance.")),
      ...(timeline.hasDamage() ? ["copies are damaged"] : []),
    ];
    if (work.length + faults.length === 0) return;
    if (round < mostRepairRounds) continue;
    throw new Violation(
      work.length > 0 ? "a job never ends" : "a fault remains",
      [...faults, ...work].join("\n    "),
    );
  }
}

export async function liveThrough(
  { backfillMinutes, pool, steps }: BusyPeriod,
  situation: Situation,
): Promise<void> {
  const { owner, seen } = situation;
  if (pool !== null) await createPool(situation, "busy", pool);
  await owner.world.settle();
  const busy = new BusyOwner(owner, seen.osds, backfillMinutes);
  busy.note(`from now on, a disk needs ${backfillMinutes} minutes to fill`);
  for (const { name, first, second: variant, confirms, seconds } of steps) {
    const host = pick(owner.hosts, first);
    const osd =
      pick(
        seen.osds.filter((one) => one.host === host),
        Math.floor(first / owner.hosts.length),
      ) ?? pick(seen.osds, first);
    const operation: BusyOperation = busyOperations[name];
    // A process can be killed only while it waits.
    if (operation.routes.length === 0) await busy.pass(0);
    if (host !== undefined && osd !== undefined) await operation.run(busy, { host, osd, variant, confirms });
    if (seconds > 0) await busy.pass(seconds);
  }
  await busy.pass(30);
  await finish(busy);
  busy.timeline.end();
  const { osds } = await owner.see();
  for (const id of busy.removed) {
    if (osds.some((osd) => osd.id === id)) continue;
    owner.announced.push(`osd.${id}.`);
    owner.disks.delete(id);
  }
}
