import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag } from "#api/contract/shape.ts";

export const duplicateEndpoints = {
  unblock: {
    summary: "Unblock this clone of a member, so that it replaces the original machine",
    body: z.strictObject({
      confirm: flag("confirm that the original machine is powered off and will not return"),
    }),
    reply: z.object({ unblocked: z.boolean().describe("false if this machine was not blocked") }),
  },
} as const satisfies Record<string, Endpoint>;
