interface Figures {
  readonly latencyMs: number;
  readonly bytesPerSecond: number;
}

/** Measures one part, and returns null if that fails. `share` is the finished share of the work, from 0 to 1. */
export type Measurement<Result> = (share: number) => Promise<Result | null>;

/** The share of the progress that is shown for the first round. */
const firstRound = 0.8;

/**
 * Measures one part at a time, because disks can share a controller and links share a switch. The suspects are then
 * measured again and keep their better figures, because other load can make a part look slower, but never faster.
 */
export async function measureParts<Result extends Figures>(
  measurements: readonly Measurement<Result>[],
  suspectsAmong: (results: readonly Result[]) => readonly Result[],
): Promise<Result[]> {
  const parts: { readonly measure: Measurement<Result>; result: Result }[] = [];
  for (const [index, measure] of measurements.entries()) {
    const result = await measure((firstRound * index) / measurements.length);
    if (result !== null) parts.push({ measure, result });
  }
  const suspects = suspectsAmong(parts.map(({ result }) => result));
  for (const [index, part] of parts.filter(({ result }) => suspects.includes(result)).entries()) {
    const first = part.result;
    const second = (await part.measure(firstRound + ((1 - firstRound) * index) / suspects.length)) ?? first;
    part.result = {
      ...first,
      latencyMs: Math.min(first.latencyMs, second.latencyMs),
      bytesPerSecond: Math.max(first.bytesPerSecond, second.bytesPerSecond),
    };
  }
  return parts.map(({ result }) => result);
}
