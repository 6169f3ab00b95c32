import { pino } from "pino";
import { expect, it } from "vitest";
import type { Json } from "#ids/json.ts";
import { NeighbourPoller, type NeighbourPollerDeps } from "#mesh/membership/neighbour-poller.ts";
import { greeting, now, peer } from "./fixtures.ts";

it("forgets who was at an address once somebody else answers there: a node that was made fresh", async () => {
  let there = "a";
  const answered: (() => void)[] = [];
  const timers: (() => void)[] = [];
  const poller = new NeighbourPoller({ self: peer("s"), ownPort: () => 7443 }, {
    lobby: {
      ask: async () => ({ peer: peer(there), reply: greeting(there) as unknown as Json }),
    },
    discovery: { discovered: () => [], on: () => () => undefined },
    staticPeers: () => [{ address: "10.0.0.9", port: 7443 }],
    interfaces: () => [],
    clock: {
      now: () => now,
      after: (_ms: number, act: () => void) => {
        timers.push(act);
        return () => undefined;
      },
    },
    random: () => 0,
    log: pino({ level: "silent" }),
    pollIntervalMs: () => 0,
    onAnswer: () => answered.shift()?.(),
  } as unknown as NeighbourPollerDeps);
  const next = (): Promise<void> => new Promise((resolve) => answered.push(resolve));
  const first = next();
  poller.start();
  await first;
  expect(poller.neighbours().map((one) => one.peer)).toEqual([peer("a")]);
  there = "b";
  await next();
  await next();
  expect(poller.neighbours().map((one) => one.peer)).toEqual([peer("b")]);
  await poller.stop();
});

it.each([
  ["its start, where somebody knocks before its second probe", 249, 0],
  ["the first knock, where its first probe has met nobody", 250, 250],
])("looks around since %s", async (_case, knockAfterMs, sinceMs) => {
  let clock = now;
  const poller = new NeighbourPoller({ self: peer("s"), ownPort: () => 7443 }, {
    discovery: { discovered: () => [], on: () => () => undefined },
    staticPeers: () => [{ address: "10.0.0.9", port: 7443 }],
    interfaces: () => [],
    clock: { now: () => clock, after: () => () => undefined },
    random: () => 0.5,
  } as unknown as NeighbourPollerDeps);
  poller.start();
  clock += knockAfterMs;
  expect(poller.discoveringSince).toBeNull();
  poller.helloReceived({ peer: peer("a"), address: "10.0.0.1" }, 7443);
  expect(poller.discoveringSince).toBe(now + sinceMs);
  await poller.stop();
});
