import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { outlook } from "#api/contract/outlook.ts";
import { flag, refusal, type Shape, text } from "#api/contract/shape.ts";
import { deviceClass, storageFields, storageSummary } from "./storage-contract.ts";

/** What this product makes; Ceph itself allows more, and such pools are listed all the same. */
export const newPoolName = z
  .string()
  .regex(
    /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,62}$/,
    "use 1 to 63 letters, digits, '.', '_' and '-', not starting with '.' or '-'",
  );
const poolName = z.string().min(1).max(200);
const copies = z.int().min(1).max(10);

const poolRow = z.object({
  pool: poolName,
  size: z.int().describe("number of replicas, or of chunks for an erasure-coded pool"),
  crush_rule: z.string(),
  min_size: z.int(),
  pg_num: z.int(),
  erasure: z.boolean(),
  class: z.string().optional().describe("device class; absent if the pool uses all disks"),
  applications: z.array(z.string()),
  bytes: z.number().nullable().describe("stored data before replication; null if no manager has reported it"),
});
export type PoolRow = Shape<typeof poolRow>;
const createdPool = poolRow.extend({ storage: storageSummary.optional() });
export type CreatedPool = Shape<typeof createdPool>;

export const poolRequest = z.strictObject({
  name: newPoolName,
  size: copies.optional().describe("number of replicas (default: the cluster's default for new pools)"),
  pg_num: z
    .int()
    .min(1)
    .max(65_536)
    .optional()
    .describe("number of placement groups (default: scaled automatically by Ceph)"),
  application: z
    .string()
    .regex(
      /^[a-z][a-z0-9_-]{0,63}$/,
      "use lowercase letters, digits, '_' and '-', starting with a letter, for example rbd",
    )
    .default("rbd")
    .describe("application that uses the pool: rbd, cephfs, rgw or a custom name (default: rbd)"),
  confirmed: flag("allow a single replica; one disk failure then loses data"),
  ...storageFields,
});

const poolPlan = poolRow.pick({ pool: true, size: true, crush_rule: true, min_size: true }).extend({
  pg_num: z
    .int()
    .nullable()
    .describe(
      "the number of placement groups; null if the request was refused before that number was determined",
    ),
  outlook: outlook
    .optional()
    .describe("the predicted effect; omitted if the request is refused, or if no manager has reported usage"),
  storage: storageSummary.optional(),
  refused: refusal,
});
export type PoolPlan = Shape<typeof poolPlan>;

export const replicasRequest = z.strictObject({
  pools: z
    .array(z.string().max(200))
    .max(1000)
    .describe(
      'pool names; "*" means all pools and the default for new pools; "" or no name means only the default',
    ),
  size: copies,
  confirmed: z
    .boolean()
    .default(false)
    .describe("allow a single replica, or a size at which a pool survives fewer failures"),
  follow_default: z
    .boolean()
    .optional()
    .describe("if true, also raise the default for new pools to `size`, provided that `size` is at most 3"),
  set_default: z.boolean().optional().describe("if true, also make `size` the default for new pools"),
  only_raise: z.boolean().optional().describe("if true, lower neither a pool nor the default"),
});

export const replicasPlan = z.object({
  size: z.int(),
  min_size: z.int(),
  /** Whether new pools get this size, too. */
  default: z.boolean(),
  pools: z.array(
    z.object({
      pool: z.string(),
      from: z.int(),
      to: z.int(),
      crush_rule: z.string(),
      failure_domain: z
        .string()
        .describe("the type of failure domain, such as host, across which replicas are spread"),
      places: z.int().describe("number of failure domains with running OSDs"),
      pg_num: z.int(),
      bytes: z
        .number()
        .nullable()
        .describe(
          "bytes that Ceph would write; a negative number means that space is freed; null if no manager has reported usage",
        ),
    }),
  ),
  warnings: z.array(text),
  outlook: outlook.optional().describe("the predicted effect; omitted if no manager has reported usage"),
  refused: refusal,
});
export type ReplicasPlan = Shape<typeof replicasPlan>;

export const conversionRequest = z.strictObject({
  pools: z
    .array(poolName)
    .max(1000)
    .default([])
    .describe("pool names (default: all pools that need converting, and the default for new pools)"),
  confirmed: flag("confirm the change from four replicas to three"),
});

export const conversionPlan = z.object({
  layout: z.enum(["two-hosts", "three-replicas"]),
  crush_rule: z.string(),
  size: z.int(),
  min_size: z.int(),
  default: z.boolean().describe("true if the default for new pools changes too"),
  pools: z.array(z.object({ pool: z.string(), from: z.int(), from_rule: z.string() })),
  warnings: z.array(text),
  outlook,
  refused: refusal,
});
export type ConversionPlan = Shape<typeof conversionPlan>;

export const poolClassRequest = z.strictObject({
  pools: z.array(poolName).max(1000).default([]),
  default: flag(
    "change the default device class; every pool that uses the default class moves to the new class",
  ),
  class: z
    .enum([...deviceClass.options, "any"])
    .describe(
      "the new device class; the value `any` uses the disks of all classes, and is allowed only if the field `default` is true",
    ),
  consent: flag("accept the data movement"),
});

/** What a change of the class of pools or disks leads to. */
export const classPlan = z.object({
  outlook: outlook.describe("the pools whose placement changes"),
  warnings: z.array(text),
  refused: refusal,
});
export type ClassPlan = Shape<typeof classPlan>;

/** The result of the jobs of `pool remove` and `fs remove`. */
export const removal = z.object({
  /** The pools whose images `--force` has skipped. */
  unchecked: z.array(z.string()).optional(),
  /** The removed images that clients had mapped or open. */
  open: z.array(z.string()).optional(),
});
export type Removal = Shape<typeof removal>;

export const poolEndpoints = {
  pools: {
    summary: "Pools with their replica counts, CRUSH rules and usage",
    reply: z.array(poolRow),
  },
  createPool: {
    summary: "Create a replicated or erasure-coded pool",
    body: poolRequest,
    reply: createdPool,
  },
  planPoolClass: {
    summary: "Estimate the effect of moving pools to another device class, without moving them",
    body: poolClassRequest,
    reply: classPlan,
  },
  setPoolClass: {
    summary: "Move pools to another device class. The job's result is a ClassPlan object",
    body: poolClassRequest,
    result: classPlan,
  },
  planPool: {
    summary: "Preview the creation of a pool without creating it",
    body: poolRequest,
    reply: poolPlan,
  },
  planConversion: {
    summary: "Preview the conversion of pools without applying it",
    body: conversionRequest,
    reply: conversionPlan,
  },
  convertPools: {
    summary:
      "Convert pools to two replicas on each of two hosts, or back to three replicas. The job's result is a ConversionPlan object",
    body: conversionRequest,
    result: conversionPlan,
  },
  removePool: {
    summary:
      "Remove a pool and all its data. The job's result is {pool, unchecked?, open?}, where unchecked lists the pools whose images could not be checked, and open lists the removed images that clients were using",
    params: z.strictObject({ pool: poolName }),
    body: z.strictObject({
      confirmed: flag("agree to delete all its data"),
      force: flag(
        "continue even if its images are in use, images that might need the pool cannot be checked, or the pool of an S3 gateway has lost its data",
      ),
    }),
    result: removal.extend({ pool: z.string() }),
  },
  planReplicas: {
    summary: "Preview a change of the replica count without applying it",
    body: replicasRequest,
    reply: replicasPlan,
  },
  setReplicas: {
    summary:
      "Set the replica count of pools, or the default for new pools. The job's result is a ReplicasPlan object",
    body: replicasRequest,
    result: replicasPlan,
  },
} as const satisfies Record<string, Endpoint>;
