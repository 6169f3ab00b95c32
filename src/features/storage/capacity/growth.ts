const dayMs = 86_400_000;
/** The trend is taken over two weeks, so that it covers weekly backups twice. */
export const growthWindowMs = 14 * dayMs;
/** A shorter history would mistake one working day, or one copy job, for the trend. */
const shortestSpanMs = dayMs;
/** A trend of two weeks says nothing about a time further ahead than this. */
const horizonDays = 3650;

/** Bytes per day by which something grows (least squares); null with less than a day of history. */
export function dailyGrowth(
  points: readonly { readonly at: number; readonly bytes: number }[],
): number | null {
  const times = points.map(({ at }) => at);
  if (Math.max(...times) - Math.min(...times) < shortestSpanMs) return null;
  const meanAt = times.reduce((sum, at) => sum + at, 0) / points.length;
  const meanBytes = points.reduce((sum, { bytes }) => sum + bytes, 0) / points.length;
  const covariance = points.reduce((sum, { at, bytes }) => sum + (at - meanAt) * (bytes - meanBytes), 0);
  const variance = points.reduce((sum, { at }) => sum + (at - meanAt) ** 2, 0);
  return Math.round((covariance / variance) * dayMs);
}

/** The date that a forecast of so many days names, in RFC 3339; null if it is too far ahead. */
export function dateAfter(now: number, days: number): string | null {
  return days > horizonDays ? null : new Date(now + days * dayMs).toISOString();
}
