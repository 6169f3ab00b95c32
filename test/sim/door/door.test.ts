import { describe, expect, test } from "vitest";
import { furtherSeeds } from "../further-seeds.ts";
import { doorStory, strandedStory } from "./door-story.ts";
import { DoorWorld } from "./door-world.ts";

const replay = process.env.SIM_SEED === undefined ? undefined : Number(process.env.SIM_SEED);
const fixed = Array.from({ length: 15 }, (_, index) => index + 1);
const random = furtherSeeds(5);

describe("the doors while members come, go and are removed", () => {
  test.for(replay === undefined ? [...fixed, ...random] : [replay])(
    "only members reach the mesh, and all of them find each other, seed %i",
    async (seed) => {
      const world = await doorStory(seed);
      const where = `replay with SIM_SEED=${seed}`;
      expect(world.violations, where).toEqual([]);
      expect(world.apart(), where).toEqual([]);
      expect(world.reached, where).toBeGreaterThan(100);
    },
  );

  test.for(replay === undefined ? fixed.slice(0, 5) : [replay])(
    "nobody is locked out because all whom it knew are gone, seed %i",
    async (seed) => {
      const world = await strandedStory(seed);
      const where = `replay with SIM_SEED=${seed}`;
      expect(world.apart(), where).toEqual([]);
      expect(world.violations, where).toEqual([]);
    },
  );
});

test("a member that knows only removed ones finds the cluster once those are unplugged", async () => {
  const world = new DoorWorld(1);
  const known = world.members.slice(0, 3);
  for (const away of world.members.slice(3)) world.cut(away);
  for (const node of known) {
    world.decide(() => world.admit());
    world.decide(() => world.remove(node));
  }
  world.heal();
  await world.run(90_000);
  expect(world.hasSurrounded()).toBe(true);
  world.unplugRemoved();
  await world.run(90_000);
  expect([world.apart(), world.violations]).toEqual([[], []]);
});
