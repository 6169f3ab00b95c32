import { size } from "../model/words.ts";

export function shortRate(bytesPerSecond: number): string {
  return `${size(bytesPerSecond)}/s`;
}

export function shortLatency(ms: number): string {
  return ms < 1000 ? `${shortNumber(ms)} ms` : `${shortNumber(ms / 1000)} s`;
}

function shortNumber(value: number): number {
  return value >= 100 ? Math.round(value) : Number(value.toPrecision(3));
}

// Creating a format takes far longer than using it, and a table has hundreds of times.
const formats = {
  clock: new Intl.DateTimeFormat(undefined, { hour: "numeric", minute: "2-digit" }),
  day: new Intl.DateTimeFormat(undefined, { month: "short", day: "numeric" }),
  date: new Intl.DateTimeFormat(undefined, { dateStyle: "medium" }),
  moment: new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" }),
};

/** In the browser's language and time zone. `seconds` counts from the epoch. */
export function timeText(seconds: number, style: keyof typeof formats = "moment"): string {
  return formats[style].format(seconds * 1000);
}
