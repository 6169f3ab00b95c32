import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import type { Shape } from "#api/contract/shape.ts";

const recommendation = z.object({
  topic: z.enum(["disks", "db", "classes", "pools", "limit"]),
  text: z.string().describe("the recommendation, in whole sentences"),
  commands: z
    .array(z.string())
    .describe("shell commands that apply the recommendation; you can run them on any member"),
});
export type Recommendation = Shape<typeof recommendation>;

const classSpace = z.object({
  class: z.string(),
  hosts: z.int(),
  disks: z.int(),
  raw_bytes: z.number(),
  copies: z.int(),
  replicated_bytes: z
    .number()
    .describe("how much data replicated pools can store before Ceph warns that disks are nearly full"),
  erasure: z
    .object({ profile: z.string(), bytes: z.number() })
    .nullable()
    .describe(
      "the erasure-coding profile that --erasure auto would choose, and how much data it can store; null if no profile is safe",
    ),
});
export type ClassSpace = Shape<typeof classSpace>;

const advice = z.object({
  space: z
    .array(classSpace)
    .describe("the usable space of each device class after the recommended disks are added"),
  recommendations: z.array(recommendation),
});
export type Advice = Shape<typeof advice>;

export const adviseEndpoints = {
  advice: {
    summary: "Recommendations for the members' disks and memory; nothing is changed",
    reply: advice,
  },
} as const satisfies Record<string, Endpoint>;
