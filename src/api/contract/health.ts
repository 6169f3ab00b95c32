import { z } from "zod";
import { logLines, type Shape, text, time } from "./shape.ts";

/** A declared condition of the mesh that a person should know of. */
export const condition = z.object({
  code: z.string(),
  severity: z.enum(["error", "warning", "info"]),
  text,
  logLines,
  subject: z
    .object({
      node: z.string().optional().describe("name of a member"),
      member: z.string().optional().describe("ID (PeerId) of that member"),
      daemon: z.string().optional().describe("Ceph's name of a daemon, such as osd.3"),
      service: z.string().optional().describe("kind of service or daemon"),
    })
    .optional()
    .describe("what the condition is about"),
});
export type ConditionReport = Shape<typeof condition>;

const recovery = z.object({
  degraded: z.number().describe("number of missing object replicas"),
  misplaced: z.number().describe("number of object replicas that must move"),
  percent: z.number().describe("percentage of replicas that are correctly placed"),
  secondsLeft: z
    .number()
    .nullable()
    .describe("estimated time until the recovery ends, at the current rate; null while no data is moving"),
});
export type Recovery = Shape<typeof recovery>;

/** What Ceph says of itself, with the time of its saying. */
export const cephHealth = z.object({
  status: z
    .enum(["HEALTH_OK", "HEALTH_WARN", "HEALTH_ERR"])
    .describe(
      "Ceph's health status; worse than Ceph reports if the members have detected a fault that Ceph has not detected yet",
    ),
  checks: z.array(z.object({ code: z.string(), severity: z.string(), summary: text })),
  asOf: time,
  answers: z
    .boolean()
    .optional()
    .describe(
      "false if the monitors do not respond to this node; the numbers are then the last known values",
    ),
  monitors: z.object({ total: z.int(), inQuorum: z.int() }),
  osds: z.object({ total: z.int(), up: z.int(), in: z.int() }),
  pools: z.int(),
  usage: z.object({ totalBytes: z.int(), usedBytes: z.int(), availableBytes: z.int() }),
  recovery: recovery
    .optional()
    .describe("progress of Ceph's recovery; omitted while all replicas are correctly placed"),
});
export type CephHealth = Shape<typeof cephHealth>;
