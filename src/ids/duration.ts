import { counted } from "./counted.ts";

const unitMs = { week: 604_800_000, day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1000 } as const;
type Unit = keyof typeof unitMs;

const unitOfLetter: Readonly<Record<string, Unit>> = {
  s: "second",
  m: "minute",
  h: "hour",
  d: "day",
  w: "week",
};

/**
 * The seconds of a duration such as `90s`, `30m`, `30min`, `1h30m` or `7d`. A bare number means seconds. Undefined if
 * the text is not a duration.
 */
export function durationSeconds(text: string): number | undefined {
  if (/^[0-9]+$/.test(text)) return Number(text);
  if (!/^(?:[0-9]+(?:min|[smhdw]))+$/.test(text)) return undefined;
  return [...text.matchAll(/([0-9]+)([smhdw])/g)].reduce(
    (sum, [, count, letter = ""]) => sum + Number(count) * (unitMs[unitOfLetter[letter] ?? "second"] / 1000),
    0,
  );
}

/** A duration in at most two abbreviated units, for tables and progress: `45 s`, `3 min`, `23 h 12 min`, `5 d 2 h`. */
export function formatDuration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  if (hours < 24) return join(`${hours} h`, minutes % 60, "min");
  return join(`${Math.floor(hours / 24)} d`, hours % 24, "h");
}

function join(first: string, rest: number, unit: string): string {
  return rest === 0 ? first : `${first} ${rest} ${unit}`;
}

/**
 * A duration for a sentence, rounded up to a whole number of one unit: `8 minutes`, `1 day`. The default is the longest
 * unit that needs no rounding.
 */
export function durationInWords(ms: number, unit: Unit = exactUnit(ms)): string {
  return counted(Math.ceil(ms / unitMs[unit]), unit);
}

/** The unit that lasts exactly this long, if there is one. */
export function unitLasting(ms: number): Unit | undefined {
  const unit = exactUnit(ms);
  return unitMs[unit] === ms ? unit : undefined;
}

function exactUnit(ms: number): Unit {
  return (Object.keys(unitMs) as Unit[]).find((unit) => ms % unitMs[unit] === 0) ?? "second";
}
