/** The clock of the membership code. The simulator injects its own. */
export interface Clock {
  /** Epoch milliseconds that do not jump when the wall clock is set. */
  now(): number;
  /** Runs the callback once after the delay, and returns a function that cancels it. */
  after(milliseconds: number, run: () => void): () => void;
}

/** The process's monotonic clock, expressed as an epoch time. Setting the wall clock does not move any deadline. */
export const monotonicClock: Clock = {
  now: () => performance.timeOrigin + performance.now(),
  after: (milliseconds, run) => {
    const timer = setTimeout(run, milliseconds);
    timer.unref();
    return () => clearTimeout(timer);
  },
};
