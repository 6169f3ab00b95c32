/** Of an even number of values, the lower of the middle two. NaN for no values. */
export function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) / 2)] ?? Number.NaN;
}

/** Two significant digits, which is all that a short measurement supports: `0.35`, `90`, `9,100`. */
export function rounded(value: number): string {
  return String(Number(value.toPrecision(2))).replace(/^\d{4,}$/, (digits) =>
    digits.replace(/\B(?=(\d{3})+$)/g, ","),
  );
}

export const milliseconds = (ms: number): string => `${rounded(ms)} ms`;
export const megabytesPerSecond = (bytes: number): string => `${rounded(bytes / 1e6)} MB/s`;
export const megabitsPerSecond = (bytes: number): string => `${rounded((bytes * 8) / 1e6)} Mbit/s`;
/** The number of operations a second, one after the other. */
export const perSecond = (latencyMs: number): string => rounded(1000 / Math.max(latencyMs, 0.001));
