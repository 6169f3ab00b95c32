import { expect, it } from "vitest";
import { type Observation, ServiceWatch } from "#features/cluster/services/service-watch.ts";

const answers: Observation = { pid: 7, failure: null, mayRestart: true, mayStartSlowly: false };
const hangs: Observation = { ...answers, failure: { problem: "hangs" } };

/** Probes every ten seconds, and returns the seconds at which the service is first reported and at which it is restarted. */
function run(seconds: number, observationAt: (second: number) => Observation) {
  const watch = new ServiceWatch();
  const result = {
    reported: null as number | null,
    restarts: [] as number[],
    problem: null as string | null,
  };
  for (let second = 0; second <= seconds; second += 10) {
    if (watch.observe(observationAt(second), second * 1000)) result.restarts.push(second);
    if (watch.problem !== null) result.reported ??= second;
    result.problem = watch.problem;
  }
  return result;
}

it("ignores a single failed probe", () => {
  expect(run(600, (second) => (second % 20 === 10 ? hangs : answers)).reported).toBeNull();
});

it("reports a daemon that hangs at the second probe, and restarts it at most every 15 minutes", () => {
  expect(run(1000, (second) => (second < 10 ? answers : hangs))).toMatchObject({
    reported: 20,
    restarts: [80, 980],
  });
});

it("reports a service that does not come back from a restart at the third probe, but lets it start", () => {
  const restarting = (second: number) => (second < 10 ? answers : { ...hangs, pid: 8 });
  expect(run(200, restarting)).toMatchObject({ reported: 30, restarts: [190] });
});

it("reports a daemon that never answers although its pid keeps changing, until it answers", () => {
  const looping = (second: number) => (second < 300 ? { ...hangs, pid: second } : answers);
  expect(run(290, looping)).toMatchObject({ reported: 20, problem: "hangs" });
  expect(run(300, looping).problem).toBeNull();
});

it("reports a new process at the second probe that times out, although it has never answered", () => {
  const watch = new ServiceWatch();
  watch.observe(hangs, 5_000, 0);
  expect(watch.problem).toBeNull();
  watch.observe(hangs, 15_000, 10_000);
  expect(watch.problem).toBe("hangs");
});

it.each([
  [60, 80],
  [600, 120],
])("reports a first start that may be slow for %i seconds after %i seconds", (slowSeconds, reported) => {
  const starting = (second: number) => ({ ...hangs, mayStartSlowly: second < slowSeconds });
  expect(run(200, starting).reported).toBe(reported);
});

it("does not wait for a start while another program answers on the port", () => {
  const taken = { ...hangs, failure: { problem: "does not serve", conclusive: true } };
  expect(run(60, () => taken).reported).toBe(10);
});

it("restarts nothing while storage is unavailable, nor in the first minute afterwards", () => {
  const outage = (second: number) => (second < 10 ? answers : { ...hangs, mayRestart: second >= 500 });
  expect(run(600, outage)).toMatchObject({ reported: 20, restarts: [560] });
});

it("does not restart a daemon for a cause outside it", () => {
  const unreachable = { ...hangs, failure: { problem: "gets no answer", external: true } };
  expect(run(600, (second) => (second < 10 ? answers : unreachable))).toMatchObject({
    reported: 20,
    restarts: [],
  });
});

it("reports one problem through the turns of a crash loop, and another problem once that one lasts", () => {
  const watch = new ServiceWatch();
  const problemAt = (second: number, problem: string): string | null => {
    watch.observe({ ...hangs, pid: second, failure: { problem } }, second * 1000);
    return watch.problem;
  };
  const turns = Array.from({ length: 60 }, (_, n) => problemAt(n * 10, n % 4 === 3 ? "refuses" : "is down"));
  const lasting = turns.at(-1) === "refuses" ? "is down" : "refuses";
  expect(new Set(turns.slice(4)).size).toBe(1);
  expect(Array.from({ length: 12 }, (_, n) => problemAt(600 + n * 10, lasting)).at(-1)).toBe(lasting);
});
