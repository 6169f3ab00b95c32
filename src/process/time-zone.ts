import { statSync } from "node:fs";

let knownZoneFile: string | undefined;

/** Node reads the host's time zone only once. Call this before using local time, so that a new zone applies. */
export function refreshTimeZone(): void {
  const file = statSync("/etc/localtime", { throwIfNoEntry: false });
  const zoneFile = `${file?.ino} ${file?.ctimeMs}`;
  if (zoneFile === knownZoneFile || process.env.TZ !== undefined) return;
  knownZoneFile = zoneFile;
  // Deleting this variable makes Node detect the zone again.
  delete process.env.TZ;
}

/** How far the host's time zone is ahead of UTC at a time. */
export function localOffsetMinutes(ms: number): number {
  refreshTimeZone();
  return 0 - new Date(ms).getTimezoneOffset();
}

/** A time in the host's zone, for a name that people read: 2026-01-31T23:00:00. */
export function localTimeText(ms: number): string {
  return new Date(ms + 60_000 * localOffsetMinutes(ms)).toISOString().slice(0, 19);
}
