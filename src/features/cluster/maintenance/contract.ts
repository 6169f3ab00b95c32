import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { outlook } from "#api/contract/outlook.ts";
import { flag, name, nodeReference, plainAdvice, type Shape, unchangedFlag } from "#api/contract/shape.ts";

/** MicroCeph's words and defaults. */
export const maintenanceRequest = z.strictObject({
  status: z.enum(["maintenance", "non-maintenance"]),
  force: flag("continue even if a safety check fails"),
  dry_run: flag("show the steps without executing them"),
  set_noout: z
    .boolean()
    .default(true)
    .describe("prevent Ceph from moving this host's data while its OSDs are down"),
  stop_osds: flag("stop the host's OSDs; they stay stopped after a reboot"),
  check_only: flag("run only the safety checks"),
  ignore_check: flag("skip the safety checks"),
});
export const maintenanceParams = z.strictObject({ node: nodeReference });

const maintenanceStep = z.object({
  name: z.string(),
  error: z.string().describe("why the step failed; empty if the step succeeded or was not run"),
  hint: z.string().optional().describe("what to do about the error"),
  advice: plainAdvice.optional().describe("why the step was refused and what to do, in the web page's words"),
});
export type MaintenanceStep = Shape<typeof maintenanceStep>;

/** Result of the job. */
const maintenanceReport = z.object({
  node: name,
  /** Whether the steps were carried out, or would have been. */
  done: z.boolean(),
  steps: z.array(maintenanceStep),
  /** What is at stake meanwhile. */
  warnings: z.array(z.string()),
  /** In a dry run: the pools while the member is off. */
  outlook: outlook.optional(),
  offline: z
    .literal(true)
    .optional()
    .describe("set if the member is offline after its maintenance has ended"),
  unchanged: unchangedFlag,
});
export type MaintenanceReport = Shape<typeof maintenanceReport>;

export const maintenanceEndpoints = {
  maintenance: {
    summary: "Start or end the maintenance of a member. The job's result is a MaintenanceReport object",
    params: maintenanceParams,
    body: maintenanceRequest,
    result: maintenanceReport,
  },
} as const satisfies Record<string, Endpoint>;
