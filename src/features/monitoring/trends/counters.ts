import { z } from "zod";
import type { Counters, OsdCounters } from "./contract.ts";

const fields = ["reads", "writes", "readBytes", "writeBytes", "readSeconds", "writeSeconds"] as const;

function countersFrom(value: (field: keyof Counters) => number): Counters {
  return {
    reads: value("reads"),
    writes: value("writes"),
    readBytes: value("readBytes"),
    writeBytes: value("writeBytes"),
    readSeconds: value("readSeconds"),
    writeSeconds: value("writeSeconds"),
  };
}

export const noTraffic = countersFrom(() => 0);

export function addCounters(a: Counters, b: Counters): Counters {
  return countersFrom((field) => a[field] + b[field]);
}

const latency = z.object({ avgcount: z.number(), sum: z.number() });
/** An OSD counts a client's request only if it is the primary, so replication is not counted twice. */
const perfDump = z.object({
  osd: z.object({
    op_in_bytes: z.number(),
    op_out_bytes: z.number(),
    subop_in_bytes: z.number(),
    op_r_latency: latency,
    op_w_latency: latency,
    op_rw_latency: latency,
  }),
});

/** Reads the answer to `perf dump`. A request that both reads and writes counts as a write. */
export function parseCounters(osd: number, answer: unknown): OsdCounters {
  const counted = perfDump.parse(answer).osd;
  return {
    osd,
    reads: counted.op_r_latency.avgcount,
    writes: counted.op_w_latency.avgcount + counted.op_rw_latency.avgcount,
    readBytes: counted.op_out_bytes,
    writeBytes: counted.op_in_bytes,
    readSeconds: counted.op_r_latency.sum,
    writeSeconds: counted.op_w_latency.sum + counted.op_rw_latency.sum,
    replicaBytes: counted.subop_in_bytes,
  };
}

export interface OsdCount {
  /** How many OSDs were asked for their counters. */
  readonly asked: number;
  readonly running: number;
}

/**
 * The traffic of the whole cluster between two readings; null if fewer than half of the asked OSDs are in both. CRUSH
 * spreads requests evenly, so the other running OSDs are assumed to be as busy as the average.
 */
export function trafficBetween(
  before: readonly OsdCounters[],
  after: readonly OsdCounters[],
  { asked, running }: OsdCount,
): Counters | null {
  const earlier = new Map(before.map((counters) => [counters.osd, counters]));
  const changes = after.flatMap((counters): Counters[] => {
    const previous = earlier.get(counters.osd);
    // The counters of an OSD start from zero when it restarts.
    if (previous === undefined || fields.some((field) => counters[field] < previous[field])) return [];
    return [countersFrom((field) => counters[field] - previous[field])];
  });
  if (changes.length === 0 || changes.length * 2 < asked) return null;
  const sum = changes.reduce(addCounters);
  return countersFrom((field) => sum[field] * Math.max(1, running / changes.length));
}
