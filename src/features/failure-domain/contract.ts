import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { flag, name, nodeReference, type Shape, text } from "../../api/contract/shape.ts";
import { label } from "../../ids/label.ts";

const level = z.enum(["osd", "host", "rack"]);
const bytes = z.int().nonnegative();

/** Copies and bytes that a change would write anew, by Ceph's own placement on a copy of its map. */
const movedData = z.object({
  copies: z.int().nonnegative(),
  bytes,
  pools: z.array(z.object({ name, copies: z.int().nonnegative(), bytes })),
});
export type MovedDataReport = Shape<typeof movedData>;

/** Result of the jobs that plan and set the failure domain. */
const failureDomainReport = z.object({
  current: level.nullable().describe("null: the default rule is not ours"),
  defaultRule: name.nullable(),
  wish: z.enum(["auto", "osd", "host", "rack"]),
  next: z
    .object({ from: level, to: level, pools: z.array(name), reason: text, moved: movedData })
    .nullable()
    .describe("what the plan is, or would be with the level that was asked for"),
  /** Bytes that may move without, or by, consent. */
  allowedBytes: bytes,
  reasons: z.array(text),
});
export type FailureDomainReport = Shape<typeof failureDomainReport>;

export const failureDomainPlanRequest = z.strictObject({
  level: z.enum(["auto", "osd", "host", "rack"]).optional(),
});

export const failureDomainRequest = z.strictObject({
  level: z.enum(["auto", "osd", "host", "rack"]),
  confirmDowngrade: z.boolean().default(false),
  consent: flag("let move what the plan says"),
});

/** A member's zone, and the CRUSH bucket in which its host lies now. */
export const zone = z.object({ name, handle: name, zone: name.nullable(), bucket: name.nullable() });
export type Zone = Shape<typeof zone>;

export const zoneRequest = z.strictObject({
  node: nodeReference,
  zone: label.nullable(),
  consent: flag("let move what the plan says"),
});
/** Result of the job that sets a zone. */
const zoneReply = z.object({ name, zone: name.nullable(), moved: movedData });
export type ZoneReply = Shape<typeof zoneReply>;

export const failureDomainEndpoints = {
  planFailureDomain: {
    summary: "Find out over what copies are spread, and what the next, or another, failure domain would move",
    body: failureDomainPlanRequest,
  },
  setFailureDomain: {
    summary: "Set the failure domain, or let it grow by itself again",
    body: failureDomainRequest,
  },
  zones: {
    summary: "The members' zones",
    reply: z.array(zone),
  },
  setZone: {
    summary: "Set a member's zone; null: in none",
    body: zoneRequest,
  },
} as const satisfies Record<string, Endpoint>;
