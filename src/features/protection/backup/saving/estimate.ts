import { formatDuration } from "#ids/duration.ts";

/** Unchanged data passes much faster than new data, so only the recent rate predicts anything. */
const windowMs = 30 * 60_000;
const sampleIntervalMs = 60_000;

/** Returns a function that takes the progress of some work, and gives text such as `, about 3 d 4 h left`, or "". */
export function timeLeftEstimator(now: () => number): (done: number, total: number) => string {
  const samples: { readonly at: number; readonly done: number }[] = [];
  return (done, total) => {
    const at = now();
    if (at - (samples.at(-1)?.at ?? Number.NEGATIVE_INFINITY) >= sampleIntervalMs) samples.push({ at, done });
    while (at - (samples[1]?.at ?? at) >= windowMs) samples.shift();
    const [oldest] = samples;
    if (oldest === undefined || at - oldest.at < sampleIntervalMs || done <= oldest.done || done >= total)
      return "";
    return `, about ${formatDuration(((total - done) * (at - oldest.at)) / (done - oldest.done))} left`;
  };
}
