import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import type { Shape } from "../../api/contract/shape.ts";

export const logLevel = z.object({ level: z.int().min(0).max(6) });
export type LogLevel = Shape<typeof logLevel>;

export const logEndpoints = {
  logLevel: {
    summary: "How much this node's daemon logs: 0 (panic) to 6 (trace)",
    reply: logLevel,
  },
  setLogLevel: {
    summary: "Have this node's daemon log more, or less, from now on",
    body: z.strictObject({
      level: z
        .union([z.string().max(16), z.int()], "it takes 0 to 6, or the name of a level: debug")
        .describe("0 to 6, or panic, fatal, error, warning, info, debug, trace"),
    }),
    reply: logLevel,
  },
} as const satisfies Record<string, Endpoint>;
