import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { placedReport } from "#api/contract/services.ts";
import { nodeReference } from "#api/contract/shape.ts";

const countedParams = z.strictObject({ daemon: z.enum(["mon", "mgr", "mds"]) });
export const countedRequest = z.strictObject({
  targets: z
    .array(nodeReference)
    .max(1000)
    .default([])
    .describe("the members to change; an empty list means this node"),
});

const countedReport = placedReport.extend({
  addresses: z.array(z.string()).optional().describe("monitors only: their IP addresses in the monitor map"),
});

export const serviceEndpoints = {
  probeService: {
    summary: "Probe a service on this member now, through the service's own protocol",
    params: z.strictObject({ service: z.string().max(64) }),
    reply: z.object({
      problem: z.string().nullable().describe("what is wrong with the service; null if it answers"),
      delay: z
        .string()
        .nullable()
        .default(null)
        .describe(
          "why the service makes its clients wait although it answers, such as the grace period of NFS",
        ),
      present: z
        .boolean()
        .optional()
        .describe(
          "true from the deployment of the daemon until this member has finished removing it; not every service reports this",
        ),
    }),
  },
  prepareMove: {
    summary:
      "Prepare this member for a planned move of the virtual IP. The holder of the address sends this request",
    body: z.object({}),
    reply: z.object({}),
  },
  counted: {
    summary:
      "Where monitors, managers or metadata servers run, and the members on which an operator enabled them",
    params: countedParams,
    reply: countedReport,
  },
  enableCounted: {
    summary:
      "Run a monitor, manager or metadata server on these members, and wait until it runs. The cluster places any further daemons automatically. The job's result is a PlacedReport object",
    params: countedParams,
    body: countedRequest,
    result: placedReport,
  },
  disableCounted: {
    summary:
      "Disable the monitor, manager or metadata server on these members, and wait until it is removed. The job's result is a PlacedReport object",
    params: countedParams,
    body: countedRequest,
    result: placedReport,
  },
} as const satisfies Record<string, Endpoint>;
