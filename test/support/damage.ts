import type { Json } from "#ids/json.ts";
import type { Random } from "./virtual-time.ts";

/** A copy with a few bytes changed, cut off, left out or doubled. */
export function damagedBytes(good: Uint8Array, random: Random): Buffer {
  const bytes = Buffer.from(good);
  const at = random.whole(0, bytes.length);
  const to = Math.min(bytes.length, at + random.whole(1, 4));
  const damaged = random.pick([
    () => bytes.fill(random.whole(0, 255), at, to),
    () => bytes.fill(random.pick([0, 0xff, ...Buffer.from("09\"'(),%:-")]), at, to),
    () => bytes.subarray(0, at),
    () => Buffer.concat([bytes.subarray(0, at), bytes.subarray(to)]),
    () => Buffer.concat([bytes.subarray(0, to), bytes.subarray(at)]),
  ])();
  return random.chance(0.3) ? damagedBytes(damaged, random) : damaged;
}

export function damagedText(good: string, random: Random): string {
  return damagedBytes(Buffer.from(good), random).toString();
}

const oddNumbers = [0, -1, 0.5, 65_536, 2 ** 53, 1e308];
const oddTexts = ["", "__proto__", "constructor", "\u001b[2J", "\ud800", "x".repeat(5000)];
const oddValues: readonly Json[] = [null, true, [], {}, [[null]], ...oddNumbers, ...oddTexts];

/** Still JSON, with one value somewhere in it missing, added, changed or of another type. */
export function damagedJson(good: Json, random: Random): Json {
  if (typeof good === "string" && random.chance(0.5)) return damagedText(good, random);
  if (good === null || typeof good !== "object" || random.chance(0.05)) return random.pick(oddValues);
  const entries = Object.entries(good);
  const at = random.whole(0, entries.length);
  const [name, value] = entries[at] ?? [random.pick(oddTexts), null];
  if (random.chance(0.2)) entries.splice(at, 1);
  else entries[at] = [name, damagedJson(value, random)];
  return Array.isArray(good) ? entries.map(([, one]) => one) : Object.fromEntries(entries);
}
