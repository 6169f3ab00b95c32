import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import type { Shape } from "#api/contract/shape.ts";

const id = z.string().min(1).max(128);

/** What a permit allows to stop. */
const scope = z.discriminatedUnion(
  "kind",
  [
    z.object({ kind: z.literal("host"), peer: id }),
    z.object({ kind: z.literal("voter"), peer: id }).describe("a member's microcephd and etcd"),
    z.object({ kind: z.literal("mon"), name: z.string().max(253) }),
    z.object({ kind: z.literal("osd"), osd: z.int().min(0) }),
    z
      .object({ kind: z.literal("series") })
      .describe("a rolling restart, which needs a further permit for each monitor and OSD"),
  ],
  { error: "a scope of the kind host, voter, mon, osd or series" },
);
export type Scope = Shape<typeof scope>;

/** The body of a permit's journal entry. Members of different versions read it, so fields can only be added. */
export const permitBody = z.object({
  holder: id.describe("the ID of the job or of the decision that needs the permit"),
  member: id.nullable().describe("the member that runs the job; null for a decision"),
  purpose: z.string().max(400).describe('for display, such as "the replacement of osd.3"'),
  scope,
});
export type PermitBody = Shape<typeof permitBody>;

const permitRecord = z.strictObject({
  event: z.enum(["wait", "grant", "confirm", "release", "revoke"]),
  permit: permitBody,
  knownGrants: z
    .int()
    .min(0)
    .optional()
    .describe("for `grant`: how many permits other holders had ever received when the request was checked"),
});
export type PermitRecord = Shape<typeof permitRecord>;

/** The body of a request to restart one daemon. */
export const singleRestartRequest = z.strictObject({
  holder: id.optional().describe("the job that holds the permit for this stop, such as a rolling restart"),
  force: z.boolean().optional().describe("restart without a permit"),
});
export type SingleRestartRequest = Shape<typeof singleRestartRequest>;

export const permitEndpoints = {
  recordPermit: {
    summary: "Record a permit to stop a host or a daemon in the journal. Members call this on the leader",
    body: permitRecord,
    reply: z.object({}),
  },
} as const satisfies Record<string, Endpoint>;
