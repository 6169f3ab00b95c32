import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import type { Shape } from "#api/contract/shape.ts";
import { logLines } from "#api/contract/shape.ts";

export const hostAction = z.enum(["install", "system-updates", "reboot"]);

const taskState = z.object({
  id: z.string(),
  action: hostAction,
  state: z
    .enum(["running", "succeeded", "rolled-back", "failed"])
    .describe("rolled-back means that the host has its previous package again"),
  step: z.string().describe("what the host is doing; empty once the task has ended"),
  error: z.string().describe("why the task has failed, or why it cannot progress; otherwise empty"),
  logLines,
});
export type TaskState = Shape<typeof taskState>;

const systemUpdates = z.object({
  installable: z.int().nullable().describe("how many packages apt would install; null if apt fails"),
  gaps: z.array(z.string()).describe("why the host may lack further updates"),
});
export type SystemUpdates = Shape<typeof systemUpdates>;

export const hostState = z.object({
  installation: z.enum(["deb", "snap", "npm"]),
  canReboot: z.boolean().describe("false if this installation cannot reboot its host"),
  build: z.string().nullable().describe("the build that microcephd is running; null if it is unknown"),
  bootId: z.string().describe("the kernel's ID of the current boot"),
  rebootReason: z.string().nullable().describe("why the host needs a reboot; null if it needs none"),
  systemUpdates: systemUpdates.nullable().describe("null if apt has not been asked"),
  task: taskState.nullable().describe("the latest installation or reboot that the cluster has requested"),
});
export type HostState = Shape<typeof hostState>;

export const hostUpdateEndpoints = {
  hostState: {
    summary: "How this host is installed, whether it needs a reboot, and the state of its latest update",
    reply: hostState,
  },
  downloadSystemUpdates: {
    summary:
      "Start to download the updates of this host's operating system. The leader calls this during the host's turn",
    body: z.strictObject({ turn: z.string().max(100).describe("the ID of the open decision") }),
    reply: z.object({}),
  },
} as const satisfies Record<string, Endpoint>;
