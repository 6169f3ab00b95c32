import { PeriodicTask } from "#process/periodic-task.ts";

/** The base class of components that poll periodically for changes that cause no event. It wraps a `PeriodicTask`. */
export abstract class Poller {
  protected abstract readonly everyMs: number;
  readonly #task = new PeriodicTask((signal) => this.poll(signal));

  /** Runs one poll. The signal aborts when the poller stops. This must not reject. */
  protected abstract poll(signal: AbortSignal): Promise<void>;

  start(): void {
    this.#task.start(this.everyMs);
  }

  stop(): Promise<void> {
    return this.#task.stop();
  }

  /** Starts a poll, or returns the poll that is already running. */
  pollNow(): Promise<void> {
    return this.#task.runNow();
  }
}
