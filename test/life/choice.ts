// Maps the random numbers of a step to the things that exist at that time.

export function pick<T>(items: readonly T[], number: number): T | undefined {
  return items[number % items.length];
}

/** Runs `act` on one of the items, if there is any. */
export async function withOne<T>(
  items: readonly T[],
  number: number,
  act: (item: T) => Promise<unknown>,
): Promise<void> {
  const item = pick(items, number);
  if (item !== undefined) await act(item);
}
