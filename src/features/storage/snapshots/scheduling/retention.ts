import { z } from "zod";
import { defaultKeep } from "./default-keep.ts";
import { dayMs, hourMs, isInFuture, minuteMs, newestOfPeriods } from "./periods.ts";

/** The units of a policy from the shortest to the longest, with Ceph's letter. */
const units = [
  { unit: "min", letter: "m" },
  { unit: "h", letter: "h" },
  { unit: "d", letter: "d" },
  { unit: "w", letter: "w" },
  { unit: "mo", letter: "M" },
] as const;

/** How many snapshots a policy keeps, by unit. */
export type Keep = Readonly<Partial<Record<(typeof units)[number]["unit"], number>>>;

/** Ceph allows 100 snapshots of a directory. The others are left for users, restores and backups. */
export const maxRetained = 80;

export function totalRetained(keep: Keep): number {
  return Object.values(keep).reduce((sum, count) => sum + count, 0);
}

/** Returns the reason if the text is not valid. */
function readKeep(text: string): Keep | string {
  const keep: Record<string, number> = {};
  for (const part of text.split(",")) {
    const [, count, unit] = /^\s*([1-9]\d{0,3})(min|h|d|w|mo)\s*$/.exec(part) ?? [];
    if (unit === undefined)
      return `must be a list such as ${defaultKeep}, with the units min, h, d, w and mo`;
    if (unit in keep) return `names the unit ${unit} twice`;
    keep[unit] = Number(count);
  }
  const total = totalRetained(keep);
  return total > maxRetained
    ? `would keep ${total} snapshots, but a policy can keep at most ${maxRetained}`
    : keep;
}

export const keepText = z
  .string()
  .max(80)
  .superRefine((text, context) => {
    const keep = readKeep(text);
    if (typeof keep === "string") context.addIssue({ code: "custom", message: keep });
  });

/** @param text must have passed `keepText` */
export function parseKeep(text: string): Keep {
  const keep = readKeep(text);
  if (typeof keep === "string") throw new TypeError(`the policy ${text} ${keep}`);
  return keep;
}

export function formatKeep(keep: Keep): string {
  return units.flatMap(({ unit }) => (unit in keep ? `${keep[unit]}${unit}` : [])).join(",");
}

/** Keeps what either policy keeps. If that is more than a policy may keep, the shortest units give way. */
export function longerKeep(a: Keep, b: Keep): Keep {
  const keep: Record<string, number> = {};
  for (const { unit } of units.toReversed()) {
    const count = Math.min(Math.max(a[unit] ?? 0, b[unit] ?? 0), maxRetained - totalRetained(keep));
    if (count > 0) keep[unit] = count;
  }
  return keep;
}

/** The counts by the letters of Ceph's snap_schedule module. */
export function cephRetention(keep: Keep): Record<string, number> {
  return Object.fromEntries(
    units.flatMap(({ unit, letter }) => (unit in keep ? [[letter, keep[unit] ?? 0]] : [])),
  );
}

export const intervals = {
  minute: { ms: minuteMs, schedule: "1m" },
  hour: { ms: hourMs, schedule: "1h" },
  day: { ms: dayMs, schedule: "1d" },
  week: { ms: 7 * dayMs, schedule: "1w" },
} as const;
/** How often a policy takes a snapshot. Only an outage can make that weekly. */
export type Interval = Exclude<keyof typeof intervals, "week">;

/** Weekly and monthly snapshots are chosen from daily ones, so that a single missed slot never costs a whole period. */
export function intervalOf(keep: Keep): Interval {
  if ("min" in keep) return "minute";
  return "h" in keep ? "hour" : "day";
}

/** A time as Ceph writes it in the name of a scheduled snapshot: 2026-01-31-23_00_00_UTC. */
function timeInName(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19).replace("T", "-").replaceAll(":", "_")}_UTC`;
}

export function scheduledName(ms: number): string {
  return `scheduled-${timeInName(ms)}`;
}

/** The time in the name of a scheduled snapshot; undefined for any other snapshot. */
export function scheduledTime(name: string): number | undefined {
  const [, day, time] = /^scheduled-(\d{4}-\d\d-\d\d)-(\d\d_\d\d_\d\d)_UTC$/.exec(name) ?? [];
  const ms = Date.parse(`${day}T${time?.replaceAll("_", ":")}Z`);
  return Number.isNaN(ms) ? undefined : ms;
}

/** The scheduled snapshots that are dated in the future, oldest first. Either their clock was wrong, or this one is. */
export function futureSnapshots(names: readonly string[], now: number): string[] {
  return names.filter((name) => isInFuture(scheduledTime(name) ?? 0, now)).sort();
}

/**
 * The scheduled snapshots that a policy no longer keeps. Like Ceph's `get_prune_set`, each unit keeps the newest snapshot
 * of each period, and does not count those that a shorter unit keeps. Age alone never removes a snapshot, so a schedule
 * that stops, or a clock that jumps, loses nothing.
 */
export function expiredSnapshots(names: readonly string[], keep: Keep): string[] {
  const newestFirst = names
    .flatMap((name) => {
      const time = scheduledTime(name);
      return time === undefined ? [] : [{ name, time }];
    })
    .sort((a, b) => b.time - a.time);
  const kept = new Set<string>();
  for (const { unit } of units) {
    const added = newestOfPeriods(newestFirst, unit)
      .filter(({ name }) => !kept.has(name))
      .slice(0, keep[unit] ?? 0);
    for (const { name } of added) kept.add(name);
  }
  return newestFirst.flatMap(({ name }) => (kept.has(name) ? [] : name));
}
