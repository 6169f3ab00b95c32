import { describe, expect, it } from "vitest";
import { allPresenceGuards, PresenceWorld } from "./presence-story.ts";

const seeds = process.env.SIM_SEED === undefined ? [1, 2, 3] : [Number(process.env.SIM_SEED)];

/** What one has come to believe of the other since the changes were last emptied. */
const beliefs = ({ changes }: PresenceWorld, one: number, other: number): string[] =>
  changes.flatMap(({ observer, about, to }) => (observer === one && about === other ? [to] : []));

describe.each(seeds)("presence, SIM_SEED=%i", (seed) => {
  it("takes a link that broke while the only witness was away for a broken link once it is back", async () => {
    const world = new PresenceWorld(3, seed, allPresenceGuards);
    const back = world.random.between(50_000, 60_000);
    world.isolate(2, 15_000, back);
    world.cut(0, 1, 30_000);
    await world.time.run(back - 1);
    expect([world.state(0, 1), world.state(1, 0)]).toEqual(["failed", "failed"]);
    world.changes.length = 0;
    await world.time.run(back + 4_000);
    expect([world.unreached(0), world.unreached(1)]).toEqual([[1], [0]]);
    await world.time.run(back + 120_000);
    expect([beliefs(world, 0, 1), beliefs(world, 1, 0)]).toEqual([["suspect"], ["suspect"]]);
  });

  it.each([
    [12, "all others", 99],
    [12, "one other", 1],
    [40, "all others", 99],
  ])("of %i, one that is back for %s is unreached for its last neighbour", async (count, _, reaching) => {
    const world = new PresenceWorld(count, seed, allPresenceGuards);
    const lost = count - 1;
    const [apart = 0] = world.watchers(lost);
    const others = Array.from({ length: lost }, (_, other) => other).filter((other) => other !== apart);
    world.cut(lost, apart, 30_000);
    for (const [index, other] of others.entries()) {
      world.cut(lost, other, 30_000, index < reaching ? 60_000 : undefined);
    }
    await world.time.run(59_000);
    expect(world.state(apart, lost)).toBe("failed");
    await world.time.run(reaching === 1 ? 180_000 : 75_000);
    expect(world.unreached(apart)).toEqual([lost]);
    world.changes.length = 0;
    await world.time.run(240_000);
    expect(beliefs(world, apart, lost)).toEqual([]);
  });

  it("keeps a member failed that died while the witness was stopped", async () => {
    const world = new PresenceWorld(3, seed, allPresenceGuards);
    world.pause(2, 15_000, world.random.between(50_000, 60_000));
    world.isolate(1, 20_000, Number.POSITIVE_INFINITY);
    await world.time.run(120_000);
    expect(beliefs(world, 0, 1)).toEqual(["alive", "suspect", "failed"]);
  });
});
