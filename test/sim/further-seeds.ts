/**
 * Seeds beyond a simulation's first ones. `npm run test:sim` draws new ones each time, to find rare faults. Every other
 * command gets the same ones, so that a commit's result in CI can be repeated.
 */
export function furtherSeeds(count: number): number[] {
  const isFresh = process.env.SIM_FRESH === "1";
  return Array.from({ length: count }, (_, index) =>
    isFresh ? Math.floor(Math.random() * 2 ** 31) : 1_000_001 + index,
  );
}
