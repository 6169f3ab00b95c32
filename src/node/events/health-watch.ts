import type { EventData } from "#api/contract/events.ts";
import type { EventLog } from "./event-log.ts";

export interface HealthWatchDeps {
  readonly events: EventLog;
  /** The current health, computed from local state. */
  readonly read: () => EventData<"health.changed">;
}

/** The delay that combines a burst of events into one check. */
const settleMs = 250;

/**
 * Emits `health.changed` when Ceph's health or the set of conditions changes. It checks after every other
 * event, and after `checkSoon`.
 */
export class HealthWatch {
  readonly #deps: HealthWatchDeps;
  #last: string;
  #timer: NodeJS.Timeout | undefined;
  #off: () => void = () => undefined;

  constructor(deps: HealthWatchDeps) {
    this.#deps = deps;
    this.#last = JSON.stringify({ ceph: null, checks: [], conditions: [] });
  }

  start(): void {
    this.#off();
    this.#off = this.#deps.events.on(({ type }) => {
      if (type !== "health.changed") this.checkSoon();
    });
    this.checkSoon();
  }

  stop(): void {
    this.#off();
    clearTimeout(this.#timer);
  }

  checkSoon(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#check();
    }, settleMs).unref();
  }

  #check(): void {
    const { ceph, checks, conditions } = this.#deps.read();
    const sorted = (codes: readonly string[]): string[] => [...new Set(codes)].sort().slice(0, 256);
    const now = { ceph, checks: sorted(checks), conditions: sorted(conditions) };
    const text = JSON.stringify(now);
    if (text === this.#last) return;
    this.#last = text;
    this.#deps.events.emit("health.changed", now);
  }
}
