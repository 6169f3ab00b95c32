import { expect, it } from "vitest";
import type { StartFacts } from "#features/monitoring/incidents/facts.ts";
import { noStart, type StartObservation, StartTimer } from "#features/monitoring/incidents/start-timer.ts";

/** Each step holds an observation for a number of seconds. */
function after(...steps: [number, Partial<StartObservation>][]): StartFacts {
  let now = 0;
  const timer = new StartTimer(() => now);
  const usual = { started: ["n1"], ownsNoout: false, showsNoout: false, cephAnswers: true };
  for (const [seconds, seen] of steps) {
    for (const end = now + seconds * 1000; now < end; now += 1000)
      timer.observe({ phase: "running", ...usual, ...seen });
  }
  return timer.facts;
}
const starting = { phase: "starting", ownsNoout: true, showsNoout: true } as const;
const alone = { ...starting, cephAnswers: false };
const two = { started: ["n1", "n2"] };

it("excuses nothing without a shutdown", () => {
  expect(after([10, {}], [10, two])).toEqual(noStart);
});

it("counts from the last host that has started", () => {
  expect(after([50, { phase: "stopping" }], [590, alone], [20, { ...alone, ...two }])).toMatchObject({
    runningMs: 610_000,
    idleMs: 20_000,
    silentMs: 20_000,
  });
});

it("does not count a part that keeps failing and returning as progress", () => {
  const up = { ...starting, ...two };
  expect(after([10, up], [10, alone], [10, up], [10, alone], [10, up]).idleMs).toBe(50_000);
});

it("ends five minutes after the last progress, once no member is awaited", () => {
  expect(after([900, starting], [299, two]).idleMs).toBe(299_000);
  expect(after([900, starting], [300, two])).toEqual(noStart);
  expect(after([1800, starting], [1, {}])).toEqual(noStart);
});

it("times the next start from its own beginning", () => {
  expect(after([10, starting], [10, { phase: "stopping" }], [5, starting]).idleMs).toBe(5_000);
});

it("owns the flag until Ceph's status has dropped it, for at most five minutes", () => {
  const shown = { showsNoout: true };
  expect(after([10, starting], [200, shown]).ownsNoout).toBe(true);
  expect(after([10, starting], [300, shown]).ownsNoout).toBe(false);
  expect(after([10, starting], [1, {}], [1, shown]).ownsNoout).toBe(false);
});
