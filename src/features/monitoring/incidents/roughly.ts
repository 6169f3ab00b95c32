import { counted } from "../../../ids/counted.ts";

/** A duration, rounded up: `40 seconds`, `8 minutes`, `3 hours`. */
export function roughly(seconds: number): string {
  if (seconds < 90) return counted(Math.max(10, Math.ceil(seconds / 10) * 10), "second");
  return seconds < 5400
    ? counted(Math.ceil(seconds / 60), "minute")
    : counted(Math.ceil(seconds / 3600), "hour");
}
