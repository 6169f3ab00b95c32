import { withFullStop } from "#health/text.ts";
import { byteSize, formatBytes } from "#ids/byte-size.ts";

/** A message of the daemon is shown unchanged. It may begin with a name, so a label takes the place of a capital. */
export function labelled(label: string, message: string): string {
  return `${label}: ${withFullStop(message)}`;
}

/** Accompanies messages that the daemon words only for a terminal. */
export const cephTerms = "Ceph calls a disk an OSD (osd.3 is disk 3), and a copy a replica.";

/** A size with at most one decimal, such as `1.9 TiB` or `500 GiB`. */
export function size(bytes: number): string {
  return formatBytes(bytes).replace(/^\d+\.\d+/, (number) => String(Number(Number(number).toFixed(1))));
}

/**
 * A size that the user has typed; undefined if it is not one. The unit is required, because 500 bytes is never meant.
 * A comma is a decimal mark, unless it could also separate thousands.
 */
export function typedSize(text: string): number | undefined {
  return /\d ?[kmgtpe]/i.test(text) ? byteSize(text.replace(/,(?=\d{1,2}\D)/, ".")) || undefined : undefined;
}

/** A time of the API, in the browser's time zone and language. */
export function localTime(time: string): string {
  return new Date(time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" });
}
