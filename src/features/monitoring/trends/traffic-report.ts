import type { TrafficRecord, TrafficTrend } from "./contract.ts";
import type { Ring } from "./ring.ts";

export function trafficReport(ring: Ring<TrafficRecord>, now: number): TrafficTrend {
  const intervals = ring.intervals(now);
  const series = (value: (record: TrafficRecord) => number | null): (number | null)[] =>
    intervals.map(({ record }) => (record === undefined || record.seconds === 0 ? null : value(record)));
  return {
    stepSeconds: ring.shape.stepMs / 1000,
    times: intervals.map(({ start }) => start / 1000),
    observedSeconds: intervals.map(({ record }) => Math.round((record?.seconds ?? 0) * 10) / 10),
    readBytesPerSecond: series(({ readBytes, seconds }) => Math.round(readBytes / seconds)),
    writeBytesPerSecond: series(({ writeBytes, seconds }) => Math.round(writeBytes / seconds)),
    readLatencyMs: series(({ readSeconds, reads }) => meanMs(readSeconds, reads)),
    writeLatencyMs: series(({ writeSeconds, writes }) => meanMs(writeSeconds, writes)),
  };
}

function meanMs(seconds: number, requests: number): number | null {
  return requests === 0 ? null : Math.round((seconds / requests) * 100_000) / 100;
}
