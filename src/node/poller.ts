import { PeriodicTask } from "../process/periodic-task.ts";

/** The base of a class that is one `PeriodicTask`: it polls for changes that cause no event. */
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
