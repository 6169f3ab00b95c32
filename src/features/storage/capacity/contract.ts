import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, type Shape, text, time } from "#api/contract/shape.ts";

export const longestRaiseSeconds = 4 * 3600;

const survival = z.object({
  hosts: z
    .int()
    .nullable()
    .describe("number of hosts that can fail at the same time without blocking any I/O; null if unknown"),
  disks: z
    .int()
    .nullable()
    .describe("number of disks that can fail at the same time without blocking any I/O; null if unknown"),
  racks: z
    .int()
    .optional()
    .describe(
      "number of racks (zones) that can fail at the same time without blocking any I/O; omitted if unknown, or unless every host with data is in one of several racks",
    ),
  text: text.describe(
    'the tolerated failures in words, for example "any one host", or "any one disk, but not host n1"',
  ),
  reasons: z.array(text).describe("the effect of each failure that the cluster would not survive"),
  slowHosts: z
    .array(z.string())
    .optional()
    .describe(
      "the hosts with slow system disks, because of which a tolerated failure can interrupt I/O for minutes; omitted if there are none",
    ),
  singleHostServices: z
    .array(z.object({ service: text, host: text }))
    .optional()
    .describe(
      "the gateways and other services that would stop with a host whose failure the storage survives; omitted if there are none",
    ),
  overflowingOsd: z
    .int()
    .optional()
    .describe(
      "an OSD after whose failure the rebuild would fill another OSD and stop writes; omitted if none is known",
    ),
  isBlocked: z.boolean().optional().describe("true if some I/O is blocked already; omitted otherwise"),
  risksData: z
    .boolean()
    .optional()
    .describe("whether a failure in `reasons` would lose data; omitted if `reasons` names no failure"),
});
export type Survival = Shape<typeof survival>;

const space = z.object({
  pool: z
    .string()
    .nullable()
    .describe("the pool's name; null if the figures describe a new pool with the default settings"),
  writableBytes: z
    .number()
    .nullable()
    .describe("bytes that clients can still write if no other pool grows; null if unknown"),
  limit: text.describe("what limits the writable space, for example the OSD that fills up first"),
  fullAt: time
    .nullable()
    .describe(
      "when the pool is expected to be full; null if the pool is not growing or has no usage history yet",
    ),
});
export type Space = Shape<typeof space>;

/** What the cluster survives, and how much can be written. `status`, `doctor` and the web page all show this. */
export const headroom = z.object({
  asOf: time.nullable().describe("when Ceph's maps and usage were read; null if they were not read yet"),
  survives: survival,
  space: space
    .nullable()
    .describe("the writable space of the pool that stores the most data; null if unknown"),
});
export type Headroom = Shape<typeof headroom>;

const poolCapacity = space.extend({
  pool: z.string(),
  size: z.int().describe("number of replicas, or of chunks for an erasure-coded pool"),
  erasure: z.boolean(),
  failure_domain: z
    .string()
    .describe("the failure domain over which replicas are spread, such as osd or host"),
  places: z.int().describe("number of failure domains with running OSDs"),
  internal: z.boolean().describe("true for a pool that only Ceph itself uses"),
  storedBytes: z.number().nullable().describe("stored data before replication; null if unknown"),
  snapshotBytes: z
    .number()
    .nullable()
    .optional()
    .describe("an estimate of the stored data that only snapshots hold; null if unknown"),
  growthBytesPerDay: z
    .number()
    .nullable()
    .describe("the growth in bytes per day, based on up to 14 days of history; null during the first day"),
  survives: survival.describe("the failures that this pool survives, without considering the monitors"),
});
export type PoolCapacity = Shape<typeof poolCapacity>;

const hostCapacity = z.object({
  host: z.string(),
  sizeBytes: z.number(),
  usedBytes: z.number(),
  strandedBytes: z.number().describe("disk space that no pool can use, because another OSD fills first"),
});
export type HostCapacity = Shape<typeof hostCapacity>;

const capacity = headroom.extend({
  osds: z
    .array(
      z.object({
        osd: z.int(),
        size_bytes: z.number(),
        used_bytes: z.number(),
        pgs: z.int(),
        unused_bytes: z
          .number()
          .optional()
          .describe("by how much the disk exceeds the OSD's weight (see growDisks); absent if it does not"),
      }),
    )
    .describe("the usage of each OSD; empty if no manager has reported usage"),
  pools: z.array(poolCapacity),
  recycledBytes: z.number().optional().describe("the size of the files in the recycle bins of all shares"),
  deletedObjectBytes: z
    .number()
    .optional()
    .describe(
      "an estimate of the deleted S3 objects that still use space; measured only while an OSD is nearly full",
    ),
  heldShares: z
    .array(z.string())
    .optional()
    .describe("the shares that have a held snapshot, which does not expire"),
  hosts: z.array(hostCapacity).describe("the usage of each host; empty if the usage is unknown"),
});
export type Capacity = Shape<typeof capacity>;

const capacityPlan = z.object({
  disks: z.array(z.object({ host: z.string(), sizeBytes: z.number(), deviceClass: z.string().nullable() })),
  pools: z.array(z.object({ before: space, after: space })),
  survives: survival.describe("the failures that the cluster would survive after the data has moved"),
  hosts: z.array(hostCapacity).describe("the usage of each host after the data has moved"),
  movedBytes: z.number(),
  adds: z.object({
    safety: z.boolean().describe("true if data survives more failures with the disks"),
    space: z.boolean().describe("true if more can be written to the largest pool"),
    text,
  }),
  notes: z.array(text),
});
export type CapacityPlan = Shape<typeof capacityPlan>;

export const capacityEndpoints = {
  capacity: {
    summary:
      "Which failures the cluster survives, how much each pool can still store, and the usage of each OSD",
    query: z.strictObject({
      cached: z
        .stringbool()
        .default(false)
        .describe(
          "return the cached report unless Ceph's state has changed; the usage figures can then be out of date",
        ),
    }),
    reply: capacity,
  },
  planCapacity: {
    summary: "Estimate how much usable space additional disks would add, without changing anything",
    body: z.strictObject({
      add: z.array(z.string().max(1024)).min(1).max(64).describe("disks as NODE=SIZE or NODE=SIZE:CLASS"),
    }),
    reply: capacityPlan,
  },
  raiseFullRatio: {
    summary: "Raise Ceph's full ratio for a limited time, so that data can be deleted from a full cluster",
    body: z.strictObject({
      seconds: z
        .int()
        .min(10, "the full ratio must be raised for at least 10 seconds")
        .max(longestRaiseSeconds, "the full ratio can be raised for at most 4 hours")
        .default(1800),
      confirmed: flag("allow a ratio above 0.97, which uses the reserve of an OSD's database"),
    }),
    reply: z.object({ original: z.number(), raised: z.number(), until: time }),
  },
  restoreFullRatio: {
    summary: "Restore the full ratio now, after it was raised temporarily",
    reply: z.object({ ratio: z.number(), changed: z.boolean() }),
  },
} as const satisfies Record<string, Endpoint>;
