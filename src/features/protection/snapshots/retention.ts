import { z } from "zod";
import { defaultKeep } from "./default-keep.ts";

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

/** The units of a policy from the shortest to the longest, with Ceph's letter and the period that a time falls into. */
const units = [
  { unit: "min", letter: "m", periodOf: (ms: number) => Math.floor(ms / minuteMs) },
  { unit: "h", letter: "h", periodOf: (ms: number) => Math.floor(ms / hourMs) },
  { unit: "d", letter: "d", periodOf: (ms: number) => Math.floor(ms / dayMs) },
  // Weeks begin on Monday, and 1 January 1970 was a Thursday.
  { unit: "w", letter: "w", periodOf: (ms: number) => Math.floor((ms / dayMs + 3) / 7) },
  { unit: "mo", letter: "M", periodOf: (ms: number) => new Date(ms).toISOString().slice(0, 7) },
] as const;

/** How many snapshots a policy keeps, by unit. */
export type Keep = Readonly<Partial<Record<(typeof units)[number]["unit"], number>>>;

/** Ceph allows 100 snapshots of a directory. The others are left for users, restores and backups. */
export const mostKept = 80;

export function totalKept(keep: Keep): number {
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
  const total = totalKept(keep);
  return total > mostKept ? `would keep ${total} snapshots, but a policy can keep at most ${mostKept}` : keep;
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
    const count = Math.min(Math.max(a[unit] ?? 0, b[unit] ?? 0), mostKept - totalKept(keep));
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
export function timeInName(ms: number): string {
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

/**
 * The scheduled snapshots that a policy no longer keeps. Like Ceph's `get_prune_set`, each unit keeps the newest snapshot
 * of each period, and does not count those that a shorter unit keeps. Age alone never removes a snapshot, so a schedule
 * that stops, or a clock that jumps, loses nothing.
 */
export function expiredSnapshots(names: readonly string[], keep: Keep): string[] {
  const newestFirst = names
    .flatMap((name) => {
      const ms = scheduledTime(name);
      return ms === undefined ? [] : [{ name, ms }];
    })
    .sort((a, b) => b.ms - a.ms);
  const kept = new Set<string>();
  for (const { unit, periodOf } of units) {
    const newestOfPeriods = newestFirst.filter(
      ({ ms }, index) => index === 0 || periodOf(ms) !== periodOf(newestFirst[index - 1]?.ms ?? 0),
    );
    const added = newestOfPeriods.filter(({ name }) => !kept.has(name)).slice(0, keep[unit] ?? 0);
    for (const { name } of added) kept.add(name);
  }
  return newestFirst.flatMap(({ name }) => (kept.has(name) ? [] : name));
}
