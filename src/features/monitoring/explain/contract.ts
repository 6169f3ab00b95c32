import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { type Shape, text, time } from "#api/contract/shape.ts";
import { incidentList } from "#features/monitoring/incidents/contract.ts";

const subject = z.string().min(1).max(253);

/** Why something is as it is, the latest reason last. */
export const explanation = z.object({ subject: z.string(), reasons: z.array(text) });
export type Explanation = Shape<typeof explanation>;

/** What the holder of the lease does now, and why it does no more. */
export const clusterPlan = z.object({
  holder: z.string().nullable().describe("name of the leader; null if there is none"),
  open: z
    .array(
      z.object({
        id: z.string(),
        kind: z.string().describe("the kind of decision, such as `cluster.permit`"),
        reason: text,
        node: z
          .string()
          .nullable()
          .describe("member that executes the decision; null if the leader executes it"),
        openedAt: time,
        trouble: text.nullable().describe("why the last attempt failed"),
      }),
    )
    .describe("decisions that are being carried out, oldest first"),
  planned: z
    .array(explanation)
    .describe("the plan for each item (such as mon or rgw), and what that plan is waiting for"),
  incidents: incidentList,
});
export type ClusterPlan = Shape<typeof clusterPlan>;

const decision = z.object({
  id: z.string(),
  state: z.enum(["open", "done", "abandoned"]),
  reason: text,
  holder: z.string().describe("name of the member that made the decision"),
  openedAt: time,
  closedAt: time.nullable(),
});
export type Decision = Shape<typeof decision>;

export const whyEndpoints = {
  explain: {
    summary: "Explain the state and placement of a member, daemon, pool or service",
    params: z.strictObject({
      subject: subject.describe(
        "a member, a daemon (osd.3, mon.n1), a pool, a CRUSH rule, or an item that `microceph plan` lists (mon, rgw …)",
      ),
    }),
    reply: explanation,
  },
  plan: {
    summary: "Show the changes in progress, the planned changes, and what they are waiting for",
    reply: clusterPlan,
  },
  history: {
    summary: "Past decisions with their time, reason and leader; newest last",
    query: z.strictObject({
      of: subject
        .optional()
        .describe(
          "show only decisions about this member, daemon or service, such as n1, osd.3, mon.n1 or rgw",
        ),
      limit: z.coerce
        .number<number>()
        .int()
        .min(1)
        .max(10_000)
        .default(50)
        .describe("number of most recent decisions to return"),
    }),
    reply: z.array(decision),
  },
} as const satisfies Record<string, Endpoint>;
