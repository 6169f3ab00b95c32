/** Runs a callback after a delay, and returns a function that cancels it. */
export type SetTimer = (ms: number, run: () => void) => () => void;

/** Uses a real timer, which does not keep the process alive. */
export const setRealTimer: SetTimer = (ms, run) => {
  const timer = setTimeout(run, ms);
  timer.unref();
  return () => clearTimeout(timer);
};
