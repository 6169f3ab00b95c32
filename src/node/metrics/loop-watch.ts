import { PeriodicTask } from "#process/periodic-task.ts";
import { initialLoopState, type LoopDelay, type LoopState, nextLoopState } from "./loop-slow.ts";

/** The interval of the timer whose delays are recorded. */
const resolutionMs = 250;
/** The length of a measuring window. */
const windowMs = 10_000;

/** Measures the event loop's delay, in windows of ten seconds. */
export class LoopWatch {
  readonly #onChange: () => void;
  /** Node's `monitorEventLoopDelay` would wake the process with a timer of its own. */
  readonly #timer = new PeriodicTask(() => this.#sample());
  #state: LoopState = initialLoopState;
  #delay: LoopDelay | null = null;
  /** The delays in the current window, in seconds. */
  #samples: number[] = [];
  #sampledAt: number | undefined;
  #windowEnd = 0;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  start(): void {
    this.#windowEnd = performance.now() + windowMs;
    this.#timer.start(resolutionMs);
  }

  stop(): void {
    void this.#timer.stop();
  }

  /** The delay in the last complete window, or in the current window until the first one is complete. */
  get delay(): LoopDelay | null {
    return this.#delay ?? (this.#samples.length === 0 ? null : this.#read());
  }

  get slow(): boolean {
    return this.#state.slow;
  }

  #sample(): void {
    const now = performance.now();
    this.#samples.push(Math.max(0, now - (this.#sampledAt ?? now) - resolutionMs) / 1000);
    this.#sampledAt = now;
    if (now < this.#windowEnd) return;
    this.#delay = this.#read();
    this.#samples = [];
    this.#windowEnd = now + windowMs;
    const before = this.#state.slow;
    this.#state = nextLoopState(this.#state, this.#delay);
    if (this.#state.slow !== before) this.#onChange();
  }

  #read(): LoopDelay {
    const sorted = this.#samples.toSorted((a, b) => a - b);
    const quantile = (share: number): number => sorted[Math.ceil(share * sorted.length) - 1] ?? 0;
    return { p50: quantile(0.5), p99: quantile(0.99), max: quantile(1) };
  }
}
