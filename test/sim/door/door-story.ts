import { strandedMs } from "#node/member/admission/introductions.ts";
import { allDoorGuards, type DoorGuards } from "./door-node.ts";
import { DoorWorld } from "./door-world.ts";

const troubleMs = 20_000;
const calmMs = 30_000;
const settleMs = 8_000;

/** Admissions, removals and cuts for a while, then calm; the world as it is at the end. */
export async function doorStory(seed: number, guards: DoorGuards = allDoorGuards): Promise<DoorWorld> {
  const world = new DoorWorld(seed, guards);
  const { random, time } = world;
  while (time.now() < troubleMs && world.violations.length === 0) {
    await world.run(random.between(100, 2500));
    const what = random.next();
    const node = random.pick(world.members);
    if (what < 0.3 && world.members.length < 10) world.decide(() => world.admit());
    else if (what < 0.55) world.decide(() => world.remove(node));
    else if (what < 0.8) world.cut(node);
    else world.heal();
  }
  world.heal();
  if (world.violations.length === 0) await world.run(calmMs);
  // They take removed voters for their majority as long as those keep their connections.
  if (world.hasSurrounded()) {
    world.unplugRemoved();
    await world.run(strandedMs + calmMs);
  }
  return world;
}

/**
 * One member was removed, and everyone else whom another one knows is gone for good while others are there, with
 * another key of the cluster, too: it finds them, and neither the one that was removed nor whom that speaks for.
 */
export async function strandedStory(seed: number, guards: DoorGuards = allDoorGuards): Promise<DoorWorld> {
  const world = new DoorWorld(seed, guards);
  const [away, removed, ...others] = [...world.members];
  if (away === undefined || removed === undefined) throw new RangeError("no members");
  world.remove(removed);
  await world.run(settleMs);
  world.cut(away);
  for (let n = 0; n < 4; n += 1) world.admit();
  const [left] = others;
  if (left !== undefined) world.remove(left, false);
  await world.run(settleMs);
  for (const node of others) world.lose(node);
  world.mend(away);
  await world.run(120_000);
  return world;
}
