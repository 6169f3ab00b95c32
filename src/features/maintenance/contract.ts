import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { flag, name, nodeReference, type Shape } from "../../api/contract/shape.ts";

/** MicroCeph's words and defaults. */
export const maintenanceRequest = z.strictObject({
  status: z.enum(["maintenance", "non-maintenance"]),
  force: flag("go on although the checks fail"),
  dry_run: flag("only say what would be done"),
  set_noout: z.boolean().default(true).describe("Ceph does not move the data of this host's OSDs meanwhile"),
  stop_osds: flag("stop the host's OSDs, also over a restart of the host"),
  check_only: flag("only check"),
  ignore_check: flag("do not check"),
});
export const maintenanceParams = z.strictObject({ node: nodeReference });

const maintenanceStep = z.object({
  name: z.string(),
  error: z.string().describe("empty when it succeeded, or was not carried out"),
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
});
export type MaintenanceReport = Shape<typeof maintenanceReport>;

export const maintenanceEndpoints = {
  maintenance: {
    summary: "Bring a member into maintenance, or out of it; the job's result is a MaintenanceReport",
    params: maintenanceParams,
    body: maintenanceRequest,
  },
} as const satisfies Record<string, Endpoint>;
