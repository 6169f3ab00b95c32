import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, nodeReference, type Shape } from "#api/contract/shape.ts";
import { rebuildReply } from "#features/lifecycle/recovery/contract.ts";

const rollbackPlan = z.object({
  refused: z.string().nullable().describe("why the recovery cannot run now; null if it can"),
  rebuildsMonitor: z.boolean(),
  lost: z.array(z.string()).describe("unreachable members; each must come online or be declared lost"),
  steps: z.array(z.string()),
});
export type RollbackPlan = Shape<typeof rollbackPlan>;

export const osdEpochsReply = z.object({
  current: z
    .int()
    .min(0)
    .describe("the newest OSD map epoch among the OSDs that answer; 0 if no OSD answers"),
  last_known: z
    .int()
    .min(0)
    .describe("the newest OSD map epoch, including the last reports of OSDs that no longer answer"),
});
export type OsdEpochs = Shape<typeof osdEpochsReply>;

export const rollbackEndpoints = {
  osdEpochs: { summary: "Show the epoch of the newest OSD map on this node's OSDs", reply: osdEpochsReply },
  planRollbackRecovery: {
    summary: "Preview the recovery of this node after it was rolled back to a snapshot",
    reply: rollbackPlan,
  },
  recoverFromRollback: {
    summary:
      "Recover a cluster with a single voter and monitor, after their host was rolled back to a snapshot",
    body: z.strictObject({
      confirm: flag("accept the losses that the preview lists"),
      lost: z
        .array(nodeReference)
        .max(100)
        .default([])
        .describe("unreachable members, by name or PeerId; list only those that are permanently lost"),
    }),
    result: z.object({ generation: z.number(), rebuilt: rebuildReply.optional() }),
  },
} as const satisfies Record<string, Endpoint>;
