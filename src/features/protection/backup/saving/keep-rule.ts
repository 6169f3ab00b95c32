import { isInFuture, newestOfPeriods } from "#features/storage/snapshots/scheduling/periods.ts";
import { catalogsOf, type Snapshot, tags } from "../restic/tags.ts";

export const keepRule = {
  pattern: /^[1-9]\d{0,3}(?:h|d|w|mo|y)(?:,[1-9]\d{0,3}(?:h|d|w|mo|y))*$/,
  text: "must list how many hourly (h), daily (d), weekly (w), monthly (mo) and yearly (y) backups to keep, such as 7d,4w,12mo",
} as const;

const units = ["h", "d", "w", "mo", "y"] as const;

const unitOf = (part: string): string => part.replace(/^\d+/, "");

/**
 * Extends a retention rule by the rule with which a cluster made its newest backup in a repository. A repository that is
 * new to the cluster may be a copy, whose older backups the shorter rule would delete.
 */
export function extendedRule(keep: string, snapshots: readonly Snapshot[], host: string): string {
  const [newest] = catalogsOf(snapshots, host);
  const tag = newest?.tags.find((one) => one.startsWith(tags.keep(""))) ?? "";
  const earlier = tag.slice(tags.keep("").length).replaceAll("+", ",");
  return keepRule.pattern.test(earlier) ? longerRule(keep, earlier) : keep;
}

/** The shortest retention rule that keeps every backup that one of the two rules keeps. */
export function longerRule(a: string, b: string): string {
  const parts = `${a},${b}`.split(",");
  return units
    .flatMap((unit) => {
      const counts = parts.filter((part) => unitOf(part) === unit).map((part) => Number.parseInt(part, 10));
      return counts.length === 0 ? [] : `${Math.max(...counts)}${unit}`;
    })
    .join();
}

/** For each part of a rule such as `7d,4w`, the newest item of each of the last so many periods that have one. */
export function keptByRule<Item extends { readonly time: number }>(
  newestFirst: readonly Item[],
  { keep, now }: { readonly keep: string; readonly now: number },
): Item[] {
  // A backup from a clock that was ahead is kept as a recent one, and must not displace another backup.
  const counted = newestFirst.filter(({ time }) => !isInFuture(time, now));
  return keep.split(",").flatMap((part) => {
    const unit = units.find((one) => one === unitOf(part));
    return unit === undefined ? counted : newestOfPeriods(counted, unit).slice(0, Number.parseInt(part, 10));
  });
}
