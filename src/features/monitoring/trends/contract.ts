import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { name, type Shape, time } from "#api/contract/shape.ts";

export const trafficRange = z.enum(["hour", "day", "month"]);
export type TrafficRange = Shape<typeof trafficRange>;
export const usageRange = z.enum(["month", "year"]);
export type UsageRange = Shape<typeof usageRange>;

const amount = z.number().min(0);
const recordedAt = amount.describe("milliseconds since the epoch");

/** What clients have done. The times are the sums over all requests. */
const counters = z.object({
  reads: amount,
  writes: amount,
  readBytes: amount,
  writeBytes: amount,
  readSeconds: amount,
  writeSeconds: amount,
});
export type Counters = Shape<typeof counters>;

const osdCounters = counters.extend({
  osd: z.int(),
  replicaBytes: amount.describe("bytes that the OSD has received from other OSDs"),
});
export type OsdCounters = Shape<typeof osdCounters>;
export const osdCounterList = z.array(osdCounters).max(1024);

/** The traffic during the `seconds` of one interval that were observed. */
export const trafficRecord = counters.extend({ at: recordedAt, seconds: amount });
export type TrafficRecord = Shape<typeof trafficRecord>;

/** The stored bytes at one time, by keys such as `share/photos`. */
export const usageRecord = z.object({ at: recordedAt, bytes: z.record(z.string().max(600), amount) });
export type UsageRecord = Shape<typeof usageRecord>;

export const trendRecords = z.object({
  traffic: z.record(z.string(), z.array(trafficRecord).max(1024)).describe("by range"),
  usage: z.record(z.string(), z.array(usageRecord).max(1024)).describe("by range"),
});
export type TrendRecords = Shape<typeof trendRecords>;

const series = z.array(z.number().nullable());

const trafficTrend = z.object({
  stepSeconds: z.int(),
  times: z.array(z.int()).describe("the start of each interval, in seconds since the epoch"),
  observedSeconds: z
    .array(z.number())
    .describe("number of seconds that were measured in each interval; 0 if the interval was not measured"),
  readBytesPerSecond: series.describe("read throughput; null for an interval that was not measured"),
  writeBytesPerSecond: series.describe(
    "write throughput before replication; null for an interval that was not measured",
  ),
  readLatencyMs: series.describe(
    "mean time that an OSD took to answer a read; null for an interval that had no reads or was not measured",
  ),
  writeLatencyMs: series.describe(
    "mean time that an OSD took to answer a write, including replication; null for an interval that had no writes or was not measured",
  ),
});
export type TrafficTrend = Shape<typeof trafficTrend>;

const usageItem = z.object({
  kind: z.enum(["cluster", "share", "bucket", "pool"]),
  name: z
    .string()
    .describe("name of the share, bucket or pool; empty if the entry describes the whole cluster"),
  bytes: z.number().nullable().describe("stored data before replication; null if unknown"),
  quotaBytes: z.number().nullable(),
  freeBytes: z
    .number()
    .nullable()
    .describe("bytes that can still be written to this item if no other item grows; null if unknown"),
  growthBytesPerDay: z
    .number()
    .nullable()
    .describe("daily growth, based on up to 14 days of history; null during the first day"),
  fullAt: time
    .nullable()
    .describe(
      "when the item is expected to reach its quota or fill its pool; null if the item is not growing or has no history",
    ),
  history: series.describe("the stored bytes at each of `times`; null where there is no measurement"),
});
export type UsageItem = Shape<typeof usageItem>;

const usageTrend = z.object({
  times: z
    .array(z.int())
    .describe("the times of the samples, in seconds since the epoch; the last entry is the current time"),
  items: z
    .array(usageItem)
    .describe(
      "the whole cluster, followed by the shares, buckets and pools; each kind is sorted by size, largest first",
    ),
  omitted: z.int().describe("how many smaller items are not listed"),
  measuring: z.boolean().describe("true while shares and buckets are being measured; ask again soon"),
  unmeasured: z
    .array(z.enum(["share", "bucket"]))
    .describe("the kinds of item whose sizes Ceph did not report"),
});
export type UsageTrend = Shape<typeof usageTrend>;

const linkFaults = z.object({
  broken: z
    .array(z.object({ from: name, to: name }))
    .describe("pairs of running members that cannot reach each other"),
  slow: z.array(z.object({ node: name, interface: z.string(), megabits: z.number() })),
});
export type LinkFaults = Shape<typeof linkFaults>;

const cpuPercent = z.number().describe("of all cores, during one second");

const nodeLoad = z.object({
  cores: z.int(),
  cpuPercent: cpuPercent.nullable(),
  busiest: z.array(z.object({ program: z.string(), cpuPercent })),
  memoryBytes: amount,
  usedMemoryBytes: amount.describe("without the caches that the kernel can free"),
});
export type NodeLoad = Shape<typeof nodeLoad>;

export const trendEndpoints = {
  trafficTrend: {
    summary: "Throughput and latency of all clients over the last hour, day or month",
    query: z.strictObject({ range: trafficRange.default("hour") }),
    reply: trafficTrend,
  },
  usageTrend: {
    summary: "The data in the cluster and in each share, bucket and pool, with its history and forecast",
    query: z.strictObject({
      range: usageRange.default("month"),
      scope: z.enum(["cluster", "all"]).default("all").describe("cluster: only the total"),
    }),
    reply: usageTrend,
  },
  linkFaults: { summary: "Network links between members that are broken or slow", reply: linkFaults },
  nodeLoad: { summary: "The current use of this node's processor and memory", reply: nodeLoad },
  trafficCounters: {
    summary: "Used between members: the request counters of this node's OSDs",
    reply: osdCounterList,
  },
  trendRecords: {
    summary: "Used between members: this member's history of traffic and usage",
    reply: trendRecords,
  },
} as const satisfies Record<string, Endpoint>;
