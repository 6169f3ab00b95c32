import { setTimeout as delay } from "node:timers/promises";

/** The mean processor time that a host's processes of one kind have used so far, in seconds. */
export type Meter = () => number;
type NextTurn = (signal: AbortSignal) => Promise<number>;

/**
 * Reads all meters during the same turns, which begin after `prepare`. For a meter's name, the result gives a function
 * that returns that meter's next turn, in seconds of processor time per minute.
 */
export function sharedTurns<Name extends string>(
  meters: Readonly<Record<Name, Meter>>,
  turnMs: number,
  prepare?: (signal: AbortSignal) => Promise<void>,
): (name: Name) => NextTurn {
  const turns: ReadonlyMap<Meter, number>[] = [];
  const measure = async (signal: AbortSignal): Promise<void> => {
    if (turns.length === 0) await prepare?.(signal);
    const starts = Object.values<Meter>(meters).map((meter) => ({ meter, before: meter() }));
    await delay(turnMs, undefined, { signal });
    turns.push(new Map(starts.map(({ meter, before }) => [meter, ((meter() - before) * 60_000) / turnMs])));
  };
  return (name) => {
    let turn = -1;
    return async (signal) => {
      turn += 1;
      if (turn === turns.length) await measure(signal);
      return turns[turn]?.get(meters[name]) ?? Number.NaN;
    };
  };
}
