import { durationInWords } from "#ids/duration.ts";

/** A duration, rounded up: `40 seconds`, `8 minutes`, `3 hours`. */
export function roughly(seconds: number): string {
  if (seconds < 90) return durationInWords(Math.max(1, Math.ceil(seconds / 10)) * 10_000, "second");
  return durationInWords(seconds * 1000, seconds < 5400 ? "minute" : "hour");
}

/** Covers the time in which the cluster notices a failure, and the time in which it acts after a grace period. */
const reactionSeconds = 30;

/** The time within which the cluster acts on a grace period that ends in `secondsLeft`; null if that time has passed. */
export function announcedTime(secondsLeft: number): string | null {
  const seconds = secondsLeft + reactionSeconds;
  return seconds > 0 ? roughly(seconds) : null;
}
