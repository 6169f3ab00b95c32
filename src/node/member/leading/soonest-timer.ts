/**
 * A timer that accepts several requests, and fires only once, at the earliest requested time. The later requests are
 * dropped, so the callback must do the work for all requests.
 */
export class SoonestTimer {
  readonly #wake: () => void;
  #next: { readonly at: number; readonly timer: NodeJS.Timeout } | null = null;

  constructor(wake: () => void) {
    this.#wake = wake;
  }

  /** Fires the timer after `ms` milliseconds, unless it is already set to fire earlier. */
  after(ms: number): void {
    const at = performance.now() + ms;
    if (this.#next !== null) {
      if (this.#next.at <= at) return;
      clearTimeout(this.#next.timer);
    }
    const timer = setTimeout(() => {
      this.#next = null;
      this.#wake();
    }, ms);
    timer.unref();
    this.#next = { at, timer };
  }
}
