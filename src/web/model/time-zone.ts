// The page shows every time in the browser's time zone, and converts the times that the cluster keeps in another zone.
import type { UpdateWindow } from "#features/lifecycle/releases/contract.ts";
import { localTime } from "./words.ts";

const dayMinutes = 24 * 60;
const weekMinutes = 7 * dayMinutes;
/** A time as the daemon's sentences write it. Inside a path or a quoted name, it is the user's text. */
const utcTime = /(?<=^|[\s(])(\d{4}-\d\d-\d\d) (\d\d:\d\d(?::\d\d)?) UTC(?=[.,:;]?(?:$|[\s)]))/g;

export function ownZone(): string {
  return new Intl.DateTimeFormat().resolvedOptions().timeZone;
}

/** How many minutes the clocks of a zone are ahead of UTC now. */
export function offsetOf(timeZone: string): number {
  const text = new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" }).format();
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(text) ?? [];
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
}

/** Moves a time of day, such as `02:00`, by a number of minutes. Other text is left for the daemon to refuse. */
export function shiftedClock(clock: string, minutes: number): string {
  const time = Date.parse(`1970-01-01T${clock}:00Z`);
  return Number.isNaN(time) ? clock : new Date(time + minutes * 60_000).toISOString().slice(11, 16);
}

/** The same weekly time in the browser's zone, at the offsets that both zones have now. */
export function inOwnZone(window: UpdateWindow): UpdateWindow {
  const timeZone = ownZone();
  const shift = offsetOf(timeZone) - offsetOf(window.timeZone);
  const at = (window.weekday * dayMinutes + window.minute + shift + weekMinutes) % weekMinutes;
  return { ...window, timeZone, weekday: Math.floor(at / dayMinutes), minute: at % dayMinutes };
}

export function withLocalTimes(sentence: string): string {
  return sentence.replace(utcTime, (text, day: string, clock: string) => {
    const time = `${day}T${clock}Z`;
    return Number.isNaN(Date.parse(time)) ? text : localTime(time);
  });
}
