import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { PeriodicTask } from "#process/periodic-task.ts";

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

/** A task whose runs take 25 ms, and the times at which they started. */
function slowTask(): { task: PeriodicTask; starts: number[] } {
  const starts: number[] = [];
  const task = new PeriodicTask(() => {
    starts.push(Date.now());
    return new Promise((resolve) => setTimeout(resolve, 25));
  });
  return { task, starts };
}

it("skips the ticks during a run", async () => {
  const { task, starts } = slowTask();
  task.start(10);
  await vi.advanceTimersByTimeAsync(75);
  expect(starts).toEqual([10, 40, 70]);
});

it("ticks together with other tasks, whenever each was started", async () => {
  const [first, second] = [slowTask(), slowTask()];
  await vi.advanceTimersByTimeAsync(30);
  first.task.start(500);
  await vi.advanceTimersByTimeAsync(170);
  second.task.start(1000);
  await vi.advanceTimersByTimeAsync(2100);
  expect(first.starts).toEqual([502, 1004, 1506, 2008]);
  expect(second.starts).toEqual([1004, 2008]);
});

it("lets callers join a run, and follows it with one more run after any number of triggers", async () => {
  const { task, starts } = slowTask();
  expect(task.runNow()).toBe(task.runNow());
  task.trigger();
  task.trigger();
  await vi.advanceTimersByTimeAsync(100);
  expect(starts).toEqual([0, 25]);
});

it("does not overlap with a run that triggers the task at once", async () => {
  const steps: string[] = [];
  const task: PeriodicTask = new PeriodicTask(async () => {
    if (steps.push("start") === 1) task.trigger();
    await Promise.resolve();
    steps.push("end");
  });
  task.trigger();
  await vi.advanceTimersByTimeAsync(0);
  expect(steps).toEqual(["start", "end", "start", "end"]);
});

it("waits for the current run when it stops, and starts no other run", async () => {
  const { task, starts } = slowTask();
  task.start(10).trigger();
  task.trigger();
  const stoppedAt = task.stop().then(() => Date.now());
  await vi.advanceTimersByTimeAsync(100);
  expect([await stoppedAt, starts]).toEqual([25, [0]]);
});

it("reports each failure once and continues, but does not report a run that was stopped", async () => {
  const errors: unknown[] = [];
  let runs = 0;
  const task = new PeriodicTask(
    (signal) => {
      runs += 1;
      if (runs === 1) throw "thrown";
      if (runs === 2) return Promise.reject("rejected");
      return new Promise((_, reject) => signal.addEventListener("abort", () => reject("stopped")));
    },
    (error) => errors.push(error),
  ).start(10);
  await vi.advanceTimersByTimeAsync(30);
  await task.stop();
  expect([runs, errors]).toEqual([3, ["thrown", "rejected"]]);
});

it("asks a function for each interval, and runs with a new signal after a restart", async () => {
  const runs: [number, boolean][] = [];
  const task = new PeriodicTask((signal) => runs.push([Date.now(), signal.aborted]));
  await task.stop();
  vi.advanceTimersByTime(30);
  task.start(() => 100 - (Date.now() % 100));
  vi.advanceTimersByTime(200);
  expect(runs).toEqual([
    [100, false],
    [200, false],
  ]);
});
