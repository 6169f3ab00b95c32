import { MicrocephError } from "#errors/microceph-error.ts";
import { durationSeconds } from "#ids/duration.ts";

/** The seconds of an argument such as `30m`, which must lie between one second and ten years. Throws USAGE. */
export function parseDuration(text: string): number {
  const seconds = durationSeconds(text) ?? 0;
  if (seconds >= 1 && seconds <= 10 * 366 * 86_400) return seconds;
  throw new MicrocephError(
    "USAGE",
    `"${text.slice(0, 40)}" is not a valid duration: use a value such as 90s, 30m, 12h or 7d`,
  );
}
