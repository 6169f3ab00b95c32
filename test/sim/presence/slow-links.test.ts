import { describe, expect, it } from "vitest";
import { allPresenceGuards, PresenceWorld } from "./presence-story.ts";

const seed = Number(process.env.SIM_SEED ?? 1);
const forever = Number.POSITIVE_INFINITY;
const restsFrom = 30_000;

async function atRest(count: number, allowsSlowLinks = true): Promise<PresenceWorld> {
  const world = new PresenceWorld(count, seed, allPresenceGuards, allowsSlowLinks);
  await world.time.run(restsFrom + world.random.between(0, 5_000));
  world.changes.length = 0;
  Object.assign(world.sent, { heartbeats: 0, messages: 0, gossip: 0 });
  return world;
}

const runFor = (world: PresenceWorld, ms: number) => world.time.run(world.time.now() + ms);
const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index);

/** Cuts a member off, and returns the time until the last other member has entered each state. */
async function detection(world: PresenceWorld, count: number): Promise<{ suspect: number; failed: number }> {
  const lost = count - 1;
  const begin = world.time.now();
  world.isolate(lost, 0, forever);
  await runFor(world, 12_000);
  const last = (state: string): number => {
    const times = world.changes.filter(({ about, to }) => about === lost && to === state).map(({ at }) => at);
    expect(times).toHaveLength(count - 1);
    return Math.max(...times) - begin;
  };
  return { suspect: last("suspect"), failed: last("failed") };
}

it.each([
  [3, true, 2, 4],
  [9, true, 8, 16],
  [10, true, 5, 9],
  [20, true, 7, 9],
  [32, true, 9, 9],
  [20, false, 19, 38],
])(
  "one of %i members (slow links: %s) sends %i heartbeats a second, and at most %i other messages a minute",
  async (count, allowsSlowLinks, heartbeats, messages) => {
    const world = await atRest(count, allowsSlowLinks);
    await runFor(world, 60_000);
    expect(Math.round(world.sent.heartbeats / count / 60)).toBe(heartbeats);
    expect(world.sent.messages / count).toBeLessThanOrEqual(messages);
    expect([world.sent.gossip, world.changes]).toEqual([0, []]);
  },
);

describe(`slow links, SIM_SEED=${seed}`, () => {
  it.each([9, 10, 20, 32])("all of %i members find a failure after five seconds", async (count) => {
    const { suspect, failed } = await detection(await atRest(count), count);
    expect(suspect).toBeLessThan(count < 10 ? 2_500 : 3_000);
    expect(failed).toBeLessThan(5_500);
  });

  it("finds a failure at most four seconds later if every alarm is lost", async () => {
    const world = await atRest(20);
    world.losesGossip = true;
    const { failed } = await detection(world, 20);
    expect(failed).toBeGreaterThan(7_000);
    expect(failed).toBeLessThan(9_500);
  });

  it.each([
    ["fast", 5_500],
    ["slow", 9_500],
  ])("finds a broken %s link within %i ms, and nobody else doubts its ends", async (kind, ms) => {
    const world = await atRest(20);
    const other = upTo(19).find((one) => world.isSlow(19, one) === (kind === "slow")) ?? -1;
    world.cut(19, other, 0);
    for (const wait of [ms, 7_000, 11_000]) {
      await runFor(world, wait);
      expect([world.unreached(19), world.unreached(other)]).toEqual([[other], [19]]);
    }
    expect(world.changes.map(({ to }) => to)).toEqual(["suspect", "suspect"]);
    expect(world.sent.gossip).toBe(2);
  });

  it("fails no member that has lost all its fast links", async () => {
    const world = await atRest(20);
    const neighbours = upTo(19).filter((one) => !world.isSlow(19, one));
    for (const one of neighbours) world.cut(19, one, 0);
    await runFor(world, 40_000);
    expect(world.violations).toEqual([]);
    expect(world.unreached(19)).toEqual(neighbours);
  });

  it("fails no member that stalls for less than four seconds", async () => {
    const world = await atRest(20);
    for (const turn of upTo(5)) world.pause(19 - turn, turn * 7_300, turn * 7_300 + 3_700);
    await runFor(world, 45_000);
    expect(world.violations).toEqual([]);
  });

  it.each([3, 10])(
    "gives each side of a partition of %i from 20 its own view in ten seconds",
    async (size) => {
      const world = await atRest(20);
      for (const one of upTo(size))
        for (const other of upTo(20).slice(size)) world.cut(one, other, 0, 20_000);
      const alive = (): number[] =>
        upTo(20).map((one) => 1 + upTo(20).filter((other) => world.state(one, other) === "alive").length);
      await runFor(world, 7_000);
      expect(alive()).toEqual(upTo(20).map((one) => (one < size ? size : 20 - size)));
      await runFor(world, 3_000);
      for (const one of upTo(size)) expect(world.state(19, one)).toBe("failed");
      await runFor(world, 12_000);
      expect(alive()).toEqual(Array(20).fill(20));
      const onOneSide = world.changes.filter(({ observer, about }) => observer < size === about < size);
      expect(onOneSide).toEqual([]);
    },
  );

  it("suspects nobody while the members learn of the format at different times", async () => {
    const world = await atRest(20, false);
    world.regroup(20, true, 20_000);
    await runFor(world, 40_000);
    expect(world.changes).toEqual([]);
    expect((await detection(world, 20)).failed).toBeLessThan(5_500);
  });

  it.each([10, 33])(
    "fails nobody while the cluster shrinks from %i members and grows again",
    async (count) => {
      const world = await atRest(count);
      for (const size of [count - 1, count]) {
        world.regroup(size, true, 3_000);
        await runFor(world, 20_000);
      }
      // The last member leaves and returns, and its links close before all have learnt of that.
      const staying = world.changes.filter(({ observer, about }) => Math.max(observer, about) < count - 1);
      expect([staying.slice(0, 5), world.violations]).toEqual([[], []]);
      expect(upTo(count - 1).map((one) => world.state(one, count - 1))).toEqual(
        Array(count - 1).fill("alive"),
      );
    },
  );
});
