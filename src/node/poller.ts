/** Polls at a fixed interval for changes that cause no event. Polls never overlap. */
export abstract class Poller {
  protected abstract readonly everyMs: number;
  #timer: NodeJS.Timeout | undefined;
  #polling: Promise<void> | null = null;
  #stop = new AbortController();

  /** Runs one poll. The signal aborts when the poller stops. This must not reject. */
  protected abstract poll(signal: AbortSignal): Promise<void>;

  start(): void {
    this.#stop = new AbortController();
    this.#timer = setInterval(() => void this.pollNow(), this.everyMs).unref();
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    this.#stop.abort();
    await this.#polling;
  }

  /** Starts a poll, or returns the poll that is already running. */
  pollNow(): Promise<void> {
    this.#polling ??= this.poll(this.#stop.signal).finally(() => {
      this.#polling = null;
    });
    return this.#polling;
  }
}
