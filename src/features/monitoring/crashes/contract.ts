import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { unchangedFlag } from "#api/contract/shape.ts";

export const crashEndpoints = {
  archiveCrashes: {
    summary: "Acknowledge all crash reports, so that Ceph stops warning about them; the reports are kept",
    body: z.strictObject({}),
    reply: z.object({ unchanged: unchangedFlag }),
  },
} as const satisfies Record<string, Endpoint>;
