/** The event loop's delay in one time window, in seconds. */
export interface LoopDelay {
  readonly p50: number;
  readonly p99: number;
  readonly max: number;
}

/**
 * `slow` says whether the event loop currently counts as slow. `against` counts the consecutive measuring windows whose
 * delay contradicts `slow`.
 */
export interface LoopState {
  readonly slow: boolean;
  readonly against: number;
}

export const initialLoopState: LoopState = { slow: false, against: 0 };

/**
 * The thresholds for the event loop's p99 delay in one measuring window. A delay above `badSeconds` is evidence that
 * the loop is slow, and a delay below `goodSeconds` is evidence that it has recovered. A value in between is neither.
 */
const badSeconds = 0.25;
const goodSeconds = 0.1;
/**
 * `slow` changes only after this many consecutive measuring windows have contradicted it, so that one burst of work
 * raises no health condition.
 */
const needed = 3;

export function nextLoopState(state: LoopState, { p99 }: LoopDelay): LoopState {
  const contradicts = state.slow ? p99 < goodSeconds : p99 > badSeconds;
  if (!contradicts) return { slow: state.slow, against: 0 };
  const against = state.against + 1;
  return against < needed ? { slow: state.slow, against } : { slow: !state.slow, against: 0 };
}
