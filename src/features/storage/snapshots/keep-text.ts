import { listed } from "#features/storage/capacity/words.ts";

// Snapshots and backups are kept by rules such as `24h,7d,4w`: the newest of each of so many hours, days and weeks.

export const unitNames = {
  min: "per-minute",
  h: "hourly",
  d: "daily",
  w: "weekly",
  mo: "monthly",
  y: "yearly",
} as const;
export type Unit = keyof typeof unitNames;
export const allUnits: readonly Unit[] = ["min", "h", "d", "w", "mo", "y"];

export function countOf(rule: string, unit: Unit): string | undefined {
  return new RegExp(`(?:^|,)(\\d+)${unit}(?:,|$)`).exec(rule)?.[1];
}

/** `24 hourly, 7 daily and 4 weekly` */
export function keepText(rule: string): string {
  const used = allUnits.filter((unit) => countOf(rule, unit) !== undefined);
  return listed(
    used.map((unit) => `${countOf(rule, unit)} ${unitNames[unit]}`),
    "and",
    allUnits.length,
  );
}
