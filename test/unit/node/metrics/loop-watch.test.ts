import { afterEach, expect, it, vi } from "vitest";
import { LoopWatch } from "#node/metrics/loop-watch.ts";

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

it("reports a slow loop after three windows with a stall, and its recovery after three without", () => {
  vi.useFakeTimers();
  const timersNow = performance.now.bind(performance);
  let stalledMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => timersNow() + stalledMs);
  const changes: boolean[] = [];
  const watch: LoopWatch = new LoopWatch(() => changes.push(watch.slow));
  watch.start();
  for (let window = 0; window < 3; window += 1) {
    expect(changes).toEqual([]);
    vi.advanceTimersByTime(5_000);
    stalledMs += 1_000;
    vi.advanceTimersByTime(4_000);
  }
  vi.advanceTimersByTime(1_000);
  expect(changes).toEqual([true]);
  expect(watch.delay?.p50).toBeCloseTo(0);
  expect(watch.delay?.p99).toBeCloseTo(1);
  vi.advanceTimersByTime(31_000);
  expect(changes).toEqual([true, false]);
  watch.stop();
});
