import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { type Shape, text, time } from "../../api/contract/shape.ts";

const subject = z.string().min(1).max(253);

/** Why something is as it is, the latest reason last. */
export const explanation = z.object({ subject: z.string(), reasons: z.array(text) });
export type Explanation = Shape<typeof explanation>;

/** What the holder of the lease does now, and why it does no more. */
export const clusterPlan = z.object({
  holder: z.string().nullable().describe("name of the member that decides; null while nobody does"),
  open: z
    .array(
      z.object({
        id: z.string(),
        reason: text,
        node: z.string().nullable().describe("who carries it out; null: the holder itself"),
        openedAt: time,
        trouble: text.nullable().describe("why its last try came to nothing"),
      }),
    )
    .describe("decisions that are being carried out, oldest first"),
  planned: z.array(explanation).describe("what is planned of each subject, and what that waits for"),
});
export type ClusterPlan = Shape<typeof clusterPlan>;

const decision = z.object({
  id: z.string(),
  state: z.enum(["open", "done", "abandoned"]),
  reason: text,
  holder: z.string().describe("name of the member that decided it"),
  openedAt: time,
  closedAt: time.nullable(),
});
export type Decision = Shape<typeof decision>;

export const whyEndpoints = {
  explain: {
    summary: "Why something is where and as it is, or is not there",
    params: z.strictObject({
      subject: subject.describe(
        "a member, osd.3, mon.n1, a pool or its rule, or what the holder of the lease plans: rgw",
      ),
    }),
    reply: explanation,
  },
  plan: {
    summary: "What the cluster does now, what it plans, and what that waits for",
    reply: clusterPlan,
  },
  history: {
    summary: "What was decided, when, why and by whom; newest last",
    query: z.strictObject({
      of: subject.optional().describe("a member, osd.3 or mon.n1; everything when it is left out"),
      limit: z.coerce.number<number>().int().min(1).max(10_000).default(50).describe("newest decisions"),
    }),
    reply: z.array(decision),
  },
} as const satisfies Record<string, Endpoint>;
