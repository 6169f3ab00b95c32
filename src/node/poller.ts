/** Looks at what no event tells of: at intervals, and one look at a time. */
export abstract class Poller {
  protected abstract readonly everyMs: number;
  #timer: NodeJS.Timeout | undefined;
  #polling: Promise<void> | null = null;
  #stop = new AbortController();

  /** One look; the signal aborts at the stop. Must not reject. */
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

  /** The look that is under way, else a new one. */
  pollNow(): Promise<void> {
    this.#polling ??= this.poll(this.#stop.signal).finally(() => {
      this.#polling = null;
    });
    return this.#polling;
  }
}
