import { monitorEventLoopDelay } from "node:perf_hooks";
import { PeriodicTask } from "../../process/periodic-task.ts";
import { initialLoopState, type LoopDelay, type LoopState, nextLoopState } from "./loop-slow.ts";

/** The interval of the timer whose delays the histogram records. */
const resolutionMs = 250;
/** The length of a measuring window. */
const windowMs = 10_000;

/** Measures the event loop's delay, in windows of ten seconds. */
export class LoopWatch {
  readonly #histogram = monitorEventLoopDelay({ resolution: resolutionMs });
  readonly #onChange: () => void;
  readonly #timer = new PeriodicTask(() => this.#endWindow());
  #state: LoopState = initialLoopState;
  #delay: LoopDelay | null = null;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  start(): void {
    this.#histogram.enable();
    this.#timer.start(windowMs);
  }

  stop(): void {
    void this.#timer.stop();
    this.#histogram.disable();
  }

  /** The delay in the last complete window, or in the current window until the first one is complete. */
  get delay(): LoopDelay | null {
    return this.#delay ?? this.#read();
  }

  get slow(): boolean {
    return this.#state.slow;
  }

  #endWindow(): void {
    const delay = this.#read();
    this.#histogram.reset();
    if (delay === null) return;
    this.#delay = delay;
    const before = this.#state.slow;
    this.#state = nextLoopState(this.#state, delay);
    if (this.#state.slow !== before) this.#onChange();
  }

  /**
   * Reads the event loop's delay from the histogram. The histogram records the whole time between two ticks of a timer,
   * so the timer's interval (`resolutionMs`) is subtracted.
   */
  #read(): LoopDelay | null {
    const histogram = this.#histogram;
    if (histogram.count === 0) return null;
    const late = (nanoseconds: number): number => Math.max(0, nanoseconds / 1e9 - resolutionMs / 1000);
    return {
      p50: late(histogram.percentile(50)),
      p99: late(histogram.percentile(99)),
      max: late(histogram.max),
    };
  }
}
