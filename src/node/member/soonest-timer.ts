/** A timer that fires once, at the earliest of the requested times. Its callback must handle all requests. */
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
