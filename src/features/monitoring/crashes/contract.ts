import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";

export const crashEndpoints = {
  archiveCrashes: {
    summary: "Acknowledge all crash reports, so that Ceph stops warning about them; the reports are kept",
    body: z.strictObject({}),
    reply: z.object({}),
  },
} as const satisfies Record<string, Endpoint>;
