// The arithmetic of retention rules such as `7d,4w`, for snapshots and backups. Each of the two accepts only some of
// these units, because members of every version must be able to parse a stored rule.

export const minuteMs = 60_000;
export const hourMs = 60 * minuteMs;
export const dayMs = 24 * hourMs;

/** For each unit, from the shortest to the longest, the period in UTC that a time falls into. */
const periodOf = {
  min: (ms: number) => Math.floor(ms / minuteMs),
  h: (ms: number) => Math.floor(ms / hourMs),
  d: (ms: number) => Math.floor(ms / dayMs),
  // Weeks begin on Monday, and 1 January 1970 was a Thursday.
  w: (ms: number) => Math.floor((ms / dayMs + 3) / 7),
  mo: (ms: number) => new Date(ms).toISOString().slice(0, 7),
  y: (ms: number) => new Date(ms).getUTCFullYear(),
} as const;
export type PeriodUnit = keyof typeof periodOf;

/** The first item of each period that has one, in the order of the list. Times are milliseconds since 1970. */
export function newestOfPeriods<Item extends { readonly time: number }>(
  newestFirst: readonly Item[],
  unit: PeriodUnit,
): Item[] {
  const periods = Map.groupBy(newestFirst, ({ time }) => periodOf[unit](time));
  return [...periods.values()].flatMap((group) => group.slice(0, 1));
}

/** Whether a time is further ahead than a member's drifting clock or wrong time zone explains. */
export function isInFuture(time: number, now: number): boolean {
  return time > now + dayMs;
}
