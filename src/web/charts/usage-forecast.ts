import type { UsageItem } from "#features/monitoring/trends/contract.ts";
import { size } from "../model/words.ts";
import { timeText } from "./format.ts";

const daySeconds = 86_400;
/** A young cluster's chart still covers this much, so that its first hours do not look like a trend. */
const shortestSpanSeconds = 3 * daySeconds;

export function growthText({ growthBytesPerDay: growth }: UsageItem): string {
  if (growth === null) return "Not known yet";
  return Math.abs(growth) < 1024 ? "No change" : `${growth > 0 ? "+" : "−"}${size(Math.abs(growth))} a day`;
}

export function fullText({ bytes, freeBytes, growthBytesPerDay, fullAt }: UsageItem): string {
  if (bytes === null || freeBytes === null) return "Unknown";
  if (freeBytes === 0) return "Not writable now";
  if (fullAt !== null) return `About ${timeText(Date.parse(fullAt) / 1000, "date")}`;
  return growthBytesPerDay === null ? "Not known yet" : "Not at this rate";
}

export function usageSummary(item: UsageItem): string {
  const { bytes, freeBytes } = item;
  if (bytes === null) return "The current usage is unknown.";
  const free = freeBytes === null ? "" : `, and ${size(freeBytes)} is free`;
  return `${size(bytes)} is stored${free}. Growth: ${growthText(item)}. Runs full: ${fullText(item)}.`;
}

export interface UsageCurves {
  readonly times: readonly number[];
  readonly gaps: readonly boolean[];
  readonly stored: readonly (number | null)[];
  /** Null without a trend. */
  readonly forecast: readonly (number | null)[] | null;
  /** Null if the item has no limit of its own, or if the limit is unknown. */
  readonly limit: readonly number[] | null;
}

/** The history from its first measurement on, continued into the future if there is a trend. */
export function usageCurves(item: UsageItem, allTimes: readonly number[]): UsageCurves {
  const { kind, history, bytes, freeBytes, quotaBytes, growthBytesPerDay: growth, fullAt } = item;
  const now = allTimes.at(-1) ?? 0;
  const firstKnown = history.findIndex((value) => value !== null);
  const first = allTimes.findIndex(
    (time, index) => index === firstKnown || now - time <= shortestSpanSeconds,
  );
  const past = allTimes.slice(first);
  const stored = history.slice(first);
  const span = now - (past[0] ?? now);
  const untilFull = fullAt === null ? Infinity : Date.parse(fullAt) / 1000 - now;
  const ahead = untilFull <= span ? untilFull : span / 3;
  const end = bytes === null || growth === null || ahead <= 0 ? null : bytes + (growth * ahead) / daySeconds;
  const times = end === null ? past : [...past, Math.ceil(now + ahead)];
  // No free space can also mean that writes are blocked, which says nothing about the size.
  const limit = kind === "cluster" && bytes !== null && freeBytes ? bytes + freeBytes : quotaBytes;
  return {
    times,
    // The time before the first measurement is left blank.
    gaps: times.map((_, index) => stored[index] === null && first + index > firstKnown),
    stored: times.map((_, index) => stored[index] ?? null),
    forecast: end === null ? null : [...past.slice(1).map(() => null), bytes, Math.max(0, end)],
    limit: limit === null ? null : times.map(() => limit),
  };
}
