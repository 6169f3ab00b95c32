import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { formatDuration } from "#ids/duration.ts";

/** How long ago a time was, seen from another: `now`, `12 s ago`. */
export function ago(time: string, asOf: string): string {
  const ms = Date.parse(asOf) - Date.parse(time);
  return ms < 2000 ? "now" : `${formatDuration(ms)} ago`;
}

/** What is left until a time: `23 h 12 min`, or undefined when it passed. */
export function left(until: string, asOf: string): string | undefined {
  const ms = Date.parse(until) - Date.parse(asOf);
  return ms > 0 ? formatDuration(ms) : undefined;
}

/** A time of the API in a table: `2026-12-23 10:56:36`, in UTC. */
export function moment(time: string): string {
  return time.slice(0, 19).replace("T", " ");
}

/** Bytes as LXD writes them: `0B`, `20.00GiB`. */
export function bytes(count: number, gap = ""): string {
  return formatBytes(count, gap);
}

/** A text as a line of its own. */
export function line(text: string): string {
  return `${text}\n`;
}

export function warningLines(warnings: readonly string[]): string {
  return warnings.map((warning) => line(`Warning: ${warning}`)).join("");
}

export { counted } from "#ids/counted.ts";

/** Services as MicroCeph orders them: plain ones, then grouped ones, then osd. */
export function serviceOrder(services: readonly string[]): string[] {
  const rank = (service: string): number => (service === "osd" ? 2 : service.includes(".") ? 1 : 0);
  return [...new Set(services)].sort((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1));
}

/** Order of names with numbers in them: n2 before n10. (A collator would cost 7 ms of start-up.) */
export function naturally(a: string, b: string): number {
  const [left, right] = [chunks(a), chunks(b)];
  for (let at = 0; at < Math.min(left.length, right.length); at += 1) {
    const [one, other] = [left[at] ?? "", right[at] ?? ""];
    if (one === other) continue;
    const order = Number(one) - Number(other);
    if (!Number.isNaN(order) && order !== 0) return order;
    return one < other ? -1 : 1;
  }
  return left.length - right.length;
}

/** Runs of digits and of everything else. */
function chunks(text: string): readonly string[] {
  return text.match(/[0-9]+|[^0-9]+/g) ?? [];
}

/** The build that a member runs, or last ran. */
export function buildText({
  build,
  lastBuild,
  previousBuild,
}: Pick<MemberStatus, "build" | "lastBuild" | "previousBuild">): string {
  if (previousBuild !== undefined) return `${previousBuild}, with an unfinished update to ${build}`;
  if (lastBuild !== undefined) return `last seen with ${lastBuild}`;
  return build === null ? "unknown" : (build ?? "");
}

/** `alive`, and whether it is in maintenance or leaves the cluster. */
export function presenceText({
  presence,
  maintenance,
  leaving,
  outdated,
}: Pick<MemberStatus, "presence" | "maintenance" | "leaving" | "outdated">): string {
  const words = [leaving ? "leaving" : [], maintenance ? "maintenance" : []].flat();
  if (words.length === 0 || presence !== "alive") words.push(outdated ? "outdated" : presence);
  return words.join(", ");
}
