import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { name, type Shape, time } from "../../api/contract/shape.ts";
import { ipAddress } from "../../ids/address.ts";
import { label, plainName } from "../../ids/label.ts";

/** Three hours, as in MicroCeph. */
export const defaultTokenSeconds = 10_800;

export const tokenRequest = z.strictObject({
  name: label.describe("name that the node gets"),
  expire_after: z
    .int()
    .min(10)
    .max(30 * 86_400)
    .default(defaultTokenSeconds)
    .describe("seconds"),
});
const issuedToken = z.object({ name, token: z.string(), expires_at: time });

/** A token as operators see it afterwards: without its secret. */
const shownToken = z.object({
  name,
  expires_at: time,
  /** PeerId of the node that joined, or joins, by it; null while nobody has used it. */
  used_by: z.string().nullable(),
});
export type ShownTokenReply = Shape<typeof shownToken>;

const tokenParams = z.strictObject({ name: z.string().min(1).max(63) });
export const tokenJoinRequest = z.strictObject({
  token: z.string().min(16).max(2048),
  microcephIp: ipAddress.optional().describe("an address of this node, which must have it"),
  availabilityZone: plainName(63).optional(),
});

export const tokenEndpoints = {
  issueToken: {
    summary: "Make a token by which one node joins; only this reply holds its secret",
    body: tokenRequest,
    reply: issuedToken,
  },
  tokens: {
    summary: "Join tokens, without their secrets",
    reply: z.array(shownToken),
  },
  revokeToken: {
    summary: "Take a join token back that was not used",
    params: tokenParams,
    reply: tokenParams,
  },
  joinByToken: {
    summary: "Join the cluster of a token; the job's result: {cluster, name}",
    body: tokenJoinRequest,
  },
} as const satisfies Record<string, Endpoint>;
