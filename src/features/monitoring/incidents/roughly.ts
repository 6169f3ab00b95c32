import { durationInWords } from "../../../ids/duration.ts";

/** A duration, rounded up: `40 seconds`, `8 minutes`, `3 hours`. */
export function roughly(seconds: number): string {
  if (seconds < 90) return durationInWords(Math.max(1, Math.ceil(seconds / 10)) * 10_000, "second");
  return durationInWords(seconds * 1000, seconds < 5400 ? "minute" : "hour");
}
