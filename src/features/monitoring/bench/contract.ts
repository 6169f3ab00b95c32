import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { name, type Shape } from "#api/contract/shape.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";

const latencyMs = z.number().min(0);
const bytesPerSecond = z.number().min(0);
const network = z.enum(["public", "cluster"]);
export type Network = z.infer<typeof network>;

export const diskFigures = z.object({
  latencyMs: latencyMs.describe("the median time to commit one write of 4 KiB"),
  bytesPerSecond: bytesPerSecond.describe("the throughput with writes of 4 MiB"),
});
export type DiskFigures = Shape<typeof diskFigures>;

export const linkFigures = z.object({
  latencyMs: latencyMs.describe("the median round-trip time"),
  bytesPerSecond,
});
export type LinkFigures = Shape<typeof linkFigures>;

export const linkListener = z.object({ address: z.string().max(64), port: z.int(), token: z.uuid() });
export type LinkListener = Shape<typeof linkListener>;

const diskResult = diskFigures.extend({ osd: z.number(), node: z.string(), path: z.string() });
export type DiskResult = Shape<typeof diskResult>;

const linkResult = linkFigures.extend({ from: z.string(), to: z.string(), network });
export type LinkResult = Shape<typeof linkResult>;

const clientResult = z.object({
  node: z.string(),
  pool: z.string(),
  /** The mean time for one write of 4 KiB, with all its copies. */
  latencyMs: z.number(),
  writeBytesPerSecond: z.number(),
  readBytesPerSecond: z.number(),
});
export type ClientResult = Shape<typeof clientResult>;

const measurements = z.object({
  disks: z.array(diskResult),
  links: z.array(linkResult),
  client: clientResult.nullable(),
});
export type Measurements = Shape<typeof measurements>;

/** The result of the job. */
const benchReport = measurements.extend({
  /** Sentences that name what limits the cluster. */
  bottlenecks: z.array(z.string()),
  /** What was not measured, or may have distorted the figures. */
  warnings: z.array(z.string()),
});
export type BenchReport = Shape<typeof benchReport>;

export const benchRequest = z.strictObject({
  pool: name
    .optional()
    .describe("the pool that the benchmark writes to (default: the pool with the most placement groups)"),
});

export const benchEndpoints = {
  bench: {
    summary: "Measure the speed of every disk, every link and a client, and identify the bottleneck",
    body: benchRequest,
    result: benchReport,
  },
  benchDisk: {
    summary: "Used between members: measure one OSD of this member",
    body: z.object({ osd: z.int().min(0) }),
    reply: diskFigures,
  },
  benchLink: {
    summary: "Used between members: measure the link from this member to another",
    body: z.object({ to: z.custom<PeerId>(isPeerId, "not a PeerId"), network }),
    reply: linkFigures,
  },
  benchListen: {
    summary: "Used between members: receive the test traffic of one network measurement",
    body: z.object({ network }),
    reply: linkListener,
  },
} as const satisfies Record<string, Endpoint>;
