import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { flag, refusal, type Shape, text } from "../../api/contract/shape.ts";

/** What this product makes; Ceph itself allows more, and such pools are listed all the same. */
export const newPoolName = z
  .string()
  .regex(/^[A-Za-z0-9_][A-Za-z0-9_.-]{0,62}$/, "letters, digits, '.', '_' and '-'");
const poolName = z.string().min(1).max(200);
const copies = z.int().min(1).max(10);

const poolRow = z.object({
  pool: poolName,
  size: z.int().describe("copies; of an erasure-coded pool: chunks"),
  crush_rule: z.string(),
  min_size: z.int(),
  pg_num: z.int(),
  erasure: z.boolean(),
  applications: z.array(z.string()),
  bytes: z.number().nullable().describe("stored by users, before copies; null while no manager tells"),
});
export type PoolRow = Shape<typeof poolRow>;

export const poolRequest = z.strictObject({
  name: newPoolName,
  size: copies.optional().describe("copies; default: what new pools get"),
  pg_num: z
    .int()
    .min(1)
    .max(65_536)
    .optional()
    .describe("default: Ceph chooses, and changes it with what it holds"),
  application: z
    .string()
    .regex(/^[a-z][a-z0-9_-]{0,63}$/, "it takes small letters, digits, '_' and '-', a letter first: rbd")
    .default("rbd")
    .describe("what it is for: rbd, cephfs, rgw or another word"),
  confirmed: flag("confirm a single copy"),
});

export const replicasRequest = z.strictObject({
  pools: z
    .array(z.string().max(200))
    .max(1000)
    .describe('names; "*": every pool and what new ones get; "" or none: only what new ones get'),
  size: copies,
  confirmed: z.boolean().default(false).describe("confirm a single copy of existing data"),
  follow_default: z
    .boolean()
    .optional()
    .describe("true: named pools raise the default size, too, up to three; false: the default stays"),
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
      failure_domain: z.string().describe("over what copies are spread"),
      places: z.int().describe("of these there are so many with running OSDs"),
      pg_num: z.int(),
      bytes: z
        .number()
        .nullable()
        .describe("written anew, or, when negative, freed; null while no manager tells"),
    }),
  ),
  warnings: z.array(text),
  refused: refusal,
});
export type ReplicasPlan = Shape<typeof replicasPlan>;

const capacity = z.object({
  osds: z
    .array(z.object({ osd: z.int(), size_bytes: z.number(), used_bytes: z.number(), pgs: z.int() }))
    .describe("empty while no manager tells"),
  pools: z.array(
    poolRow.pick({ pool: true, size: true, erasure: true }).extend({
      failure_domain: z.string().describe("over what copies are spread"),
      places: z.int().describe("of these there are so many with running OSDs"),
    }),
  ),
});
export type Capacity = Shape<typeof capacity>;

export const poolEndpoints = {
  capacity: {
    summary: "What each OSD holds, and over what each pool spreads its copies",
    reply: capacity,
  },
  pools: {
    summary: "Pools with their copies, rules and what is stored in them",
    reply: z.array(poolRow),
  },
  createPool: {
    summary: "Make a replicated pool, spread as the cluster's failure domain says",
    body: poolRequest,
    reply: poolRow,
  },
  removePool: {
    summary: "Remove a pool with all that is in it; the job's result: {pool}",
    params: z.strictObject({ pool: poolName }),
    body: z.strictObject({
      confirmed: flag("confirm that all its data is deleted"),
    }),
  },
  planReplicas: {
    summary: "What another number of copies means; changes nothing",
    body: replicasRequest,
    reply: replicasPlan,
  },
  setReplicas: {
    summary: "Give pools, and new ones, another number of copies; the job's result is a ReplicasPlan",
    body: replicasRequest,
  },
} as const satisfies Record<string, Endpoint>;
