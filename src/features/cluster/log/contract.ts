import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { logLevel } from "#api/contract/log-level.ts";

export const logEndpoints = {
  logLevel: {
    summary: "The log level of this node's daemon: 0 (panic) to 6 (trace)",
    reply: logLevel,
  },
  setLogLevel: {
    summary: "Set the log level of this node's daemon",
    body: z.strictObject({
      level: z
        .union([z.string().max(16), z.int()], "must be 0 to 6, or a level name such as debug")
        .describe("0 to 6, or panic, fatal, error, warning, info, debug, trace"),
    }),
    reply: logLevel,
  },
} as const satisfies Record<string, Endpoint>;
