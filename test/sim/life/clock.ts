// Virtual time for the processes of a simulated cluster. Code outside these processes keeps the real timers.
import { AsyncLocalStorage } from "node:async_hooks";
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers/promises";
import { MicrocephError } from "#errors/microceph-error.ts";

/** What the running code belongs to. `work` is the job or the decision, for the report of a violation. */
export interface Activity {
  readonly process: SimProcess;
  readonly work?: { readonly id: string; readonly kind: string } | undefined;
}

const activities = new AsyncLocalStorage<Activity>();

export function currentActivity(): Activity | undefined {
  return activities.getStore();
}

class Timer {
  readonly dueAt: number;
  readonly activity: Activity;
  readonly fire: () => void;

  constructor(ms: number, activity: Activity, fire: () => void) {
    this.dueAt = activity.process.clock.now + ms;
    this.activity = activity;
    this.fire = fire;
    activity.process.clock.timers.add(this);
  }

  clear(): void {
    this.activity.process.clock.timers.delete(this);
  }

  unref(): this {
    return this;
  }
}

/** A killed process is never woken again, so it runs no cleanup, as after `kill -9`. */
export class SimProcess {
  readonly clock: Clock;
  isAlive = true;
  readonly #callers = new Set<(error: Error) => void>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  run<T>(act: () => T, work?: Activity["work"]): T {
    return activities.run({ process: this, work }, act);
  }

  /** Runs `act` for another process. Throws PEER_UNREACHABLE if this process is killed first. */
  async serve<T>(act: () => Promise<T>): Promise<T> {
    const caller = currentActivity();
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    this.#callers.add(reject);
    if (this.isAlive) this.run(act, caller?.work).then(resolve, reject);
    else this.kill();
    try {
      return await promise;
    } finally {
      this.#callers.delete(reject);
      if (caller?.process.isAlive === false) await new Promise(() => undefined);
    }
  }

  kill(): void {
    this.isAlive = false;
    for (const reject of this.#callers)
      reject(new MicrocephError("PEER_UNREACHABLE", "the member does not answer"));
  }
}

/** Time passes in steps. A timer fires at the end of the step in which it is due, so a poll runs once per step. */
export class Clock {
  now = Date.parse("2030-01-01T00:00:00Z");
  readonly timers = new Set<Timer>();
  readonly #realWork: { readonly result: Promise<unknown>; readonly resume: () => void }[] = [];

  /** Waits for real files or programs. No virtual time passes, and their speed does not affect the order of events. */
  async outside<T>(act: () => Promise<T>): Promise<T> {
    const result = activities.exit(act);
    const settled = Promise.allSettled([result]);
    await new Promise<void>((resume) => this.#realWork.push({ result: settled, resume }));
    return result;
  }

  /** Resolves when every process waits for a timer. */
  async idle(): Promise<void> {
    for (;;) {
      await timers.setImmediate();
      const batch = this.#realWork.splice(0);
      if (batch.length === 0) return;
      await Promise.all(batch.map(({ result }) => result));
      for (const { resume } of batch) resume();
    }
  }

  fireTimers(): void {
    const due = [...this.timers].filter(({ dueAt }) => dueAt <= this.now);
    for (const timer of due.sort((a, b) => a.dueAt - b.dueAt)) {
      if (this.timers.delete(timer) && timer.activity.process.isAlive)
        activities.run(timer.activity, timer.fire);
    }
  }
}

/** Waits in virtual time; by default, until the next step. */
export function sleep(ms = 0, signal?: AbortSignal): Promise<void> {
  const activity = currentActivity();
  if (activity === undefined) throw new Error("only a simulated process can wait in virtual time");
  return new Promise<void>((resolve) => new Timer(ms, activity, resolve)).then(() =>
    signal?.throwIfAborted(),
  );
}

/** Connects Node's timers to the clock of the calling process. Returns the function that restores them. */
export function simulateTimers(): () => void {
  const real = { setTimeout, clearTimeout };
  const [delay, now] = [timers.setTimeout, performance.now.bind(performance)];
  Object.assign(globalThis, {
    setTimeout: (fire: (...args: unknown[]) => void, ms = 0, ...args: unknown[]) => {
      const activity = currentActivity();
      return activity ? new Timer(ms, activity, () => fire(...args)) : real.setTimeout(fire, ms, ...args);
    },
    clearTimeout: (timer?: Timer | NodeJS.Timeout) =>
      timer instanceof Timer ? timer.clear() : real.clearTimeout(timer),
  });
  Object.assign(timers, {
    setTimeout: (...[ms, value, options]: Parameters<typeof delay>) =>
      currentActivity() ? sleep(ms, options?.signal).then(() => value) : delay(ms, value, options),
  });
  performance.now = () => currentActivity()?.process.clock.now ?? now();
  syncBuiltinESMExports();
  return () => {
    Object.assign(globalThis, real);
    Object.assign(timers, { setTimeout: delay });
    Reflect.deleteProperty(performance, "now");
    syncBuiltinESMExports();
  };
}
