import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import type { Shape } from "../../api/contract/shape.ts";

const recommendation = z.object({
  topic: z.enum(["disks", "db", "classes", "pools", "limit"]),
  text: z.string().describe("whole sentences"),
  commands: z
    .array(z.string())
    .describe("shell commands that follow the recommendation; they work on any member"),
});
export type Recommendation = Shape<typeof recommendation>;

const classSpace = z.object({
  class: z.string(),
  hosts: z.int(),
  disks: z.int(),
  raw_bytes: z.number(),
  copies: z.int(),
  replicated_bytes: z.number().describe("data that fits with replicas, up to the nearfull ratio"),
  erasure: z
    .object({ profile: z.string(), bytes: z.number() })
    .nullable()
    .describe("what --erasure auto would choose, and the data that fits then; null if no profile is safe"),
});
export type ClassSpace = Shape<typeof classSpace>;

const advice = z.object({
  space: z.array(classSpace).describe("for each device class, once the recommended disks are added"),
  recommendations: z.array(recommendation),
});
export type Advice = Shape<typeof advice>;

export const adviseEndpoints = {
  advice: {
    summary: "Recommendations for the members' disks and memory; nothing is changed",
    reply: advice,
  },
} as const satisfies Record<string, Endpoint>;
