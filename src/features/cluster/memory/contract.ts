import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { name, type Shape, text } from "#api/contract/shape.ts";

const bytes = z.int().min(0);

const budget = z.object({
  totalBytes: bytes.describe("the node's RAM, or the memory limit of its control group if that is lower"),
  limitedByCgroup: z.boolean(),
  budgetBytes: bytes.describe("the memory that Ceph and microcephd is allowed to use"),
  plannedBytes: bytes.describe(
    "the memory that Ceph and microcephd are expected to use with the current memory targets",
  ),
  minimumBytes: bytes.describe("the smallest budget in which the node's daemons can run"),
  recommendedBytes: bytes.describe(
    "the smallest budget that gives the daemons caches of the recommended size",
  ),
  state: z.enum(["ok", "tight", "overcommitted"]),
  daemons: z.array(
    z.object({
      type: text,
      count: z.int(),
      bytes: bytes.describe(
        "the memory target of each daemon of this type, or its estimated use if it has no memory target",
      ),
      source: text.describe(
        "where the figure comes from: `default` (Ceph's default), `budget` (lowered to fit the budget), `pending` (not applied yet), `operator` (set in Ceph's configuration) or `estimate`",
      ),
    }),
  ),
});

const nodeMemory = z.object({
  node: name,
  online: z
    .boolean()
    .describe("false if the node is offline; the figures are then the last ones that it reported"),
  configuredBytes: bytes.nullable().describe("the budget from `memory set`; null if it is automatic"),
  memory: budget.nullable().describe("the node's memory figures; null if the node has not reported them yet"),
});
export type NodeMemory = Shape<typeof nodeMemory>;

export const memoryEndpoints = {
  memory: {
    summary: "The memory budget of every member, and how much memory each daemon is allowed to use",
    reply: z.array(nodeMemory),
  },
  setMemoryBudget: {
    summary: "Set how much memory Ceph is allowed to use on this node",
    body: z.strictObject({ bytes: z.int().positive() }),
    reply: nodeMemory,
  },
  resetMemoryBudget: {
    summary: "Return this node to the automatic memory budget, which depends on the node's RAM",
    reply: nodeMemory,
  },
} as const satisfies Record<string, Endpoint>;
