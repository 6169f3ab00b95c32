import { z } from "zod";
import { type Shape, text } from "#api/contract/shape.ts";
import { deviceClasses, erasurePattern, erasureRule } from "./storage-values.ts";

export const deviceClass = z.enum(deviceClasses);

/** The fields with which a request for pools chooses the disks and the kind of redundancy. */
export const storageFields = {
  class: deviceClass.optional().describe("device class for the data (default: the cluster's default class)"),
  erasure: z
    .string()
    .regex(erasurePattern, erasureRule)
    .optional()
    .describe("erasure-code the data: auto, or K+M for K data shards and M parity shards"),
};
export type StorageFields = Shape<z.ZodObject<typeof storageFields>>;

const failures = z.object({ osds: z.int(), hosts: z.int() });
const poolPlace = z.object({
  pool: z.string(),
  class: z.string().nullable().describe("the device class; null if the pool uses all disks"),
  size: z.int().describe("number of replicas or shards"),
});

export const storageSummary = z
  .object({
    data: poolPlace.extend({
      data_shards: z.int().describe("number of data shards; 1 if the pool is replicated"),
    }),
    metadata: poolPlace.nullable(),
    usable_bytes: z
      .number()
      .nullable()
      .describe("how much data the pool can store; null if the disks have not reported their usage"),
    tolerates: failures.describe("the failures that the pool tolerates without blocking I/O"),
    keeps_data: failures.describe("the failures that the pool tolerates without losing data"),
    notes: z.array(text),
  })
  .describe(
    "how the new pool or file system stores its data; omitted unless it uses a device class or erasure coding",
  );
export type StorageSummary = Shape<typeof storageSummary>;
